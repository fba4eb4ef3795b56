"""Compare two answers: read each as its problem asks (`asked.py`), and evaluate it to a key (`keys.py`)."""
