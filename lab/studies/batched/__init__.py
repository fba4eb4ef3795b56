"""The local model on OpenVINO, where samples are drawn together; see README.md."""
