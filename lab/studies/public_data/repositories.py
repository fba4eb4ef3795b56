"""Get files from repositories on GitHub, at fixed commits."""

import json
import os
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from quorum.errors import Unavailable

Records = Iterator[dict[str, Any]]

C_COT = (
    "zhang2gongzi/C-CoT-Contrastive-Chain-of-Thought-Enhancing-LLM-Reasoning-via-Contrastive-Representation-Alignment"
)
COMMITS = {
    "AGI-Edgerunners/Plan-and-Solve-Prompting": "9d5a176f5b4de1011d426009ab6398dc76046e88",
    "arkilpatel/SVAMP": "689d7ccac74b9983a2ac7cc3b264f441b99e7c53",
    "BUPT-Reasoning-Lab/FinanceReasoning": "b0fe6455396f831955e4eb988472b4a563403bc5",
    "chaochun/nlu-asdiv-dataset": "883f90a9a65bf00304ba8f37423910fe743abc47",
    "conceptmath/conceptmath": "c5526b4161135432f2328ec11775eb324e74d46f",
    "cuiluyi/openr": "10d3cbb57e12da6cd8fa92c73f61651389ed4858",
    "DT6A/GSM8K-AI-SubQ": "d21dba9e94e08be1ee13d3f294da9f1229a24d52",
    "Enddonkey/LLM-Math-reasoning-scaling": "3f8879c171c13f9ad42ca4997f5306c004c5651f",
    "fortitudelucifer/Illustrated-GRPO": "213aa1afe495f81570e7f74b97bf752c89734779",
    "google-research/google-research": "2251e8c67a7fe7d6348714967ee101080b28e956",
    "HZQ950419/LLM-Adapters": "70f57a3178ce0d19853b23dcec331ecf5f4d0d4f",
    "Ivann1242/PAgent": "b92280b78763d08d990fc4bb88d4e9f9ee93db5b",
    "KbsdJames/omni-math-rule": "4793415ef37d31c9cdb4e5b82dbe172f76f8cf08",
    "lupantech/MathVista": "53d525874bdde205128e6b160b7357a88277d479",
    "lupantech/PromptPG": "7cf61b1bec07222fc24b4f5a1410911f77c2d2c9",
    "mathllm/MATH-V": "a1f5cc3add200c0cd080fad463e500f44ef1fb41",
    "menik1126/Asynchronous-Test-Time-Scaling": "bedf81d7369af3ea811875feefc5a903e97766ab",
    "mert-cemri/search-and-learn": "900b127c282e4bd4e1c36f3bd151a4fecaf9d314",
    "ncbi-nlp/MedCalc-Bench": "37347e22981343fc7c6fc7e5285dd521e45b913c",
    "open-thought/reasoning-gym-eval": "5f09fecc342a25d693895b7304a9dec43b47f436",
    "openai/grade-school-math": "3101c7d5072418e28b9008a6636bde82a006892c",
    "openai/human-eval": "6d43fb980f9fee3c892a914eda09951f772ad10d",
    "PremiLab-Math/MathCheck": "fc0454ed5333b5e33d70760a03fc8c5d33814491",
    "sandrewxu/cs336-assignment5-alignment": "3d073ed461e0953a841258b68940b9aaa9a74b5a",
    "SeungyounShin/tau-retail-rl": "e01361130c9ff6618bd700bc1cd6ccb6537ded36",
    "Shalev-Lifshitz/MultiAgentVerification": "f1205c4315e13ebffc69b1f60963f71876da2294",
    "TianHongZXY/RLVR-Decomposed": "a5d4e7c1df6016ebd7396bd6db83d885120adb6d",
    "UnitedSnakes/rlvr_behavior_probe_runpod": "b7c65a35759589f1898b2dcbc5bc7c3299a4779b",
    "wan19990901/Bayesian_Adpative_Sampling": "4359e7064a77e2aea6ff87f3daf5a1162789b834",
    "wenhuchen/TheoremQA": "58e735f3316d7c4a1261f30231133f0f40f71326",
    "WildEval/ZeroEval": "8c1485edf12c6efb5f69135a562927c5ad484059",
    "yale-nlp/FinanceMath": "bdddc58655947475da852e241b96a7dbd1478742",
    C_COT: "c15388c91bb23a5d4addac0674d043f3bc08af0f",
    "zhengkid/AutoTTS": "3cd98d12c7cb999afc5c21381f22ea5811ac6c05",
}


def cache_folder() -> Path:
    """Where downloaded data is kept."""
    return Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "quorum" / "public-data"


def files_of(repository: str, pattern: str) -> list[Path]:
    """The files of a repository in COMMITS that match a glob pattern, sorted. Git downloads only these.

    Raises:
        Unavailable: git or the repository cannot be reached, or no file matches.
    """
    commit = COMMITS[repository]
    folder = cache_folder() / "repositories" / commit
    is_complete = folder / ".git" / "complete"  # lists the patterns that are checked out
    patterns = is_complete.read_text().splitlines() if is_complete.is_file() else []
    if pattern not in patterns:
        print(f"downloading {pattern} from {repository} at {commit[:7]}", file=sys.stderr)
        folder.mkdir(parents=True, exist_ok=True)
        _git(folder, "init")
        _git(folder, "config", "remote.origin.url", f"https://github.com/{repository}")
        _git(folder, "config", "core.autocrlf", "false")
        _git(folder, "sparse-checkout", "set", "--no-cone", *(f"/{one}" for one in (*patterns, pattern)))
        _git(folder, "fetch", "--depth=1", "--filter=blob:none", "origin", commit)
        _git(folder, "checkout", "--force", commit)
        is_complete.write_text("\n".join([*patterns, pattern]))
    if found := sorted(folder.glob(pattern)):
        return found
    raise Unavailable(f"{repository} has no {pattern} at commit {commit}.")


def records(repository: str, pattern: str) -> Records:
    """The records of all JSON and JSON Lines files that match a pattern."""
    for path in files_of(repository, pattern):
        yield from read_records(path)


def read_records(path: Path) -> list[dict[str, Any]]:
    """The records of a JSON or JSON Lines file."""
    if path.suffix == ".jsonl":
        return [json.loads(line) for line in path.read_bytes().splitlines() if line]
    found = json.loads(path.read_bytes())
    return found if isinstance(found, list) else [found]


def number(value: object) -> str:
    """A reference answer without the `.0` that some sources add."""
    return str(value).removesuffix(".0")


def _git(folder: Path, *arguments: str) -> None:
    environment = {**os.environ, "GIT_TERMINAL_PROMPT": "0"}
    try:
        subprocess.run(["git", *arguments], cwd=folder, env=environment, check=True, capture_output=True, text=True)
    except (OSError, subprocess.CalledProcessError) as error:
        said = getattr(error, "stderr", str(error)).strip()
        raise Unavailable(f"git {arguments[0]} failed: {said}\nCheck that git can reach github.com.") from error
