"""The machinery of `llama_engine.py`: find and read GGUF files, and run llama.cpp. Start with `server.py`."""
