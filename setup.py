"""Map the folders of the repository to packages. Everything else is in pyproject.toml.

The symbolic links in quorum/ serve editors and checkers. The build does not follow them, because zip files and some
checkouts turn them into plain files.
"""

from setuptools import find_packages, setup

FOLDERS = {
    "quorum": "quorum",
    "quorum.evaluator": "evaluator",
    "quorum.generator": "generator",
    "quorum.recipes": "recipes",
    "quorum.reranking": "rerank",
    "quorum.server": "server",
}

found = {f"{package}.{name}" for package, folder in FOLDERS.items() for name in find_packages(folder)}
setup(package_dir=FOLDERS, packages=sorted({*FOLDERS, *found}))
