"""The adapter for programs, by its recorded samples."""

import hashlib

from lab.studies.cascade.problems import DATA


def test_the_adapter_is_the_one_whose_programs_are_recorded():
    digest = hashlib.sha256((DATA / "ssft" / "programs.gguf").read_bytes()).hexdigest()
    assert digest == "d576128af08578573519ce87d7e0e9b92e238d2c9903692bc2b567abc60e7dad"
