"""What `--evaluator local` gains: `problems` fixes the sets, `record` runs the model, `__main__` prints the tables."""
