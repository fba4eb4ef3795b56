"""Turn an answer into a tree: clean it (`cleaning.py`), split it (`lexer.py`) and parse it (`parser.py`)."""
