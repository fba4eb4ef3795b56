VENV := .venv
STAMP := $(VENV)/.installed

.PHONY: demo serve test test-slow test-data test-end-to-end test-gpu install docs bench results clean
demo: $(VENV)/.extra-serve  ## report on sample data, and try the server
	@$(VENV)/bin/quorum demo

serve: $(VENV)/.extra-serve $(VENV)/.extra-local  ## answer questions with a real model, which is downloaded once
	$(VENV)/bin/quorum serve --generator local

test: $(STAMP)  ## check format, lint and the import rule, and run the quick tests
	@scripts/check --quick

test-slow: $(VENV)/.other-projects  ## check types, and run all other tests, including the end-to-end ones
	scripts/check -m slow

test-end-to-end: $(VENV)/.other-projects  ## run commands, servers, browsers, installations and trainings as users do
	scripts/check tests/end_to_end

test-data: $(STAMP)  ## download the public data and the small models that tests use, into build/
	$(VENV)/bin/python -m tests.download

test-gpu: $(STAMP)  ## check memory and the papers' recipes on one GPU, and write a page of results; smaller on a CPU
	$(VENV)/bin/python -m lab.gpu_check

install: $(STAMP)  ## install everything into .venv

docs: $(VENV)/.docs  ## build the manual as a site in build/site; a broken link fails
	rm -rf build/pages && mkdir -p build/pages
	cp -R *.md LICENSE docs examples build/pages
	tar cf - $$(find lab -name README.md -o -name NOTICE.md) | tar xf - -C build/pages
	$(VENV)/bin/zensical build --clean --strict
	@echo "to read it: python3 -m http.server --bind 127.0.0.1 --directory build/site 8080"

bench: $(VENV)/.other-projects  ## compare speed with other tools, and write the table in docs/benchmarks.md
	$(VENV)/bin/python -m lab.benchmarks

results: $(STAMP)  ## download public samples, and print the tables about them in docs/results.md
	$(VENV)/bin/python -m lab.studies.verifiers
	$(VENV)/bin/python -m lab.studies.rerankers
	$(VENV)/bin/python -m lab.studies.race savings
	$(VENV)/bin/python -m lab.studies.results
	$(VENV)/bin/python -m lab.studies.words
	$(VENV)/bin/python -m lab.studies.overfitting
	$(VENV)/bin/python -m lab.studies.overfitting.guessing

clean:
	rm -rf $(VENV) demo-report

# One extra, without PyTorch.
$(VENV)/.extra-%: pyproject.toml setup.py constraints.txt
	@echo "installing the extra $* into $(VENV)"
	@scripts/make-venv $(VENV)
	@$(VENV)/bin/pip install --quiet --disable-pip-version-check --constraint constraints.txt --editable '.[$*]'
	@touch $@

$(VENV)/.docs: constraints.txt
	@scripts/make-venv $(VENV)
	$(VENV)/bin/pip install --quiet --constraint constraints.txt zensical
	@touch $@

# pip would compile on one core. Like pip, this skips files that are written for another Python.
COMPILE = $(VENV)/bin/python -W ignore -m compileall -qq -j 0 $(VENV)/lib || true

# PyTorch first, because DeepSpeed is built against it. With a GPU, its build would ask for the CUDA toolkit.
$(STAMP): pyproject.toml setup.py constraints.txt
	@echo "installing into $(VENV), which takes a few minutes"
	scripts/make-venv $(VENV)
	$(VENV)/bin/pip install --quiet --no-compile --constraint constraints.txt setuptools wheel torch
	DS_IGNORE_CUDA_DETECTION=1 $(VENV)/bin/pip install --quiet --no-compile --constraint constraints.txt --no-build-isolation --editable '.[dev]'
	$(COMPILE)
	touch $(STAMP) $(VENV)/.extra-serve $(VENV)/.extra-local

$(VENV)/.other-projects: $(STAMP) tests/requirements.txt
	$(VENV)/bin/pip install --quiet --no-compile --constraint constraints.txt --requirement tests/requirements.txt
	$(COMPILE)
	touch $@
