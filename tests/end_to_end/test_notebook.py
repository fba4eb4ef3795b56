"""Results as a notebook shows them, in a real kernel."""

from typing import Any

import pytest

from quorum.demo import DEMO_SAMPLES
from tests.processes import HANGS_S

nbclient = pytest.importorskip("nbclient")
nbformat = pytest.importorskip("nbformat")
pytest.importorskip("ipykernel")
Config = pytest.importorskip("traitlets.config").Config

CELLS = [
    "import quorum, pandas as pd",
    f"df = pd.read_json({str(DEMO_SAMPLES)!r}, lines=True).head(20 * 16)",
    "report = quorum.report(df)\nreport",
    "quorum.compare(df[df['sample'] < 8], df[df['sample'] >= 8])",
    "df.groupby('problem')['generation'].apply(lambda texts: quorum.rerank(texts).answer).notna().mean()",
    "report.to_pandas()",
    "from quorum.models.scripted import ScriptedEngine\n"
    "solver = quorum.Solver(ScriptedEngine(lambda prompt, seed: '#### 36'), n=4)\n"
    "await solver.solve_async('Tom has 3 boxes with 12 pens each. How many pens does Tom have?')",
]


# Another process may take a port before the kernel does.
WITHOUT_PORTS = Config({"ConnectionFileMixin": {"transport": "ipc"}})


@pytest.mark.filterwarnings("ignore::DeprecationWarning")
def test_results_in_a_notebook() -> None:
    notebook = nbformat.v4.new_notebook(cells=[nbformat.v4.new_code_cell(cell) for cell in CELLS])
    limits = {"timeout": int(HANGS_S), "startup_timeout": int(HANGS_S)}
    nbclient.NotebookClient(notebook, kernel_name="python3", config=WITHOUT_PORTS, **limits).execute()
    outputs: list[list[Any]] = [cell.outputs for cell in notebook.cells]
    assert outputs[:2] == [[], []]
    report, comparison, _, table, solution = (output for (output,) in outputs[2:])
    assert "<h4>20 problems, 16 samples each</h4>" in report.data["text/html"]
    assert "\n# 20 problems, 16 samples each" in report.data["text/plain"]
    assert "A - B" in comparison.data["text/html"]
    assert "Maj1@16" in table.data["text/html"]
    assert "Answer: 36" in solution.data["text/plain"]
