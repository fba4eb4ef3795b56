"""What recalculation gains: `problems` fixes new sets, `record` runs the model, `races` replays it."""
