"""What llama.cpp and OpenVINO share: Quorum downloads a model, converts it, and serves it from a child process."""
