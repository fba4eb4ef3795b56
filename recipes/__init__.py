"""The recipes that are installed with Quorum."""
