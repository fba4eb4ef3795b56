"""What recalculation gains. `problems` fixes new sets, and `record` and `with_python` run the model on them."""
