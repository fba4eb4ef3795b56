"""The part of a report that follows a training run step by step."""
