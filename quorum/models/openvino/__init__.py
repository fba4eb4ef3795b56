"""The machinery of `openvino_engine.py`: build a graph with integer weights, and serve it. Start with `server.py`."""

import sys

# Importing OpenVINO sends a usage event to Intel, unless this package is missing. Only this folder imports OpenVINO.
sys.modules["openvino_telemetry"] = None  # type: ignore[assignment]
