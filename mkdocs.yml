# For Zensical. `make docs` copies the pages to build/pages in the layout of the repository, so that their links hold.
site_name: Quorum
docs_dir: build/pages
site_dir: build/site
theme:
  font: false
  features: [content.code.copy, navigation.sections, navigation.footer]
markdown_extensions: [tables, pymdownx.highlight, pymdownx.superfences, toc: {permalink: true}]
nav:
  - README.md
  - Start: [docs/README.md, docs/paper-table.md, docs/own-csv.md, docs/tutorial.md]
  - Solve: [docs/solve.md, docs/serving.md]
  - Measure: [docs/report.md, docs/formats.md, docs/answers.md, docs/planning.md]
  - Rerank: [docs/choosing.md, docs/evaluator.md, docs/bulk.md]
  - Train: [docs/training.md]
  - Reference: [docs/commands.md, docs/http.md, docs/settings.md, docs/options.md, docs/python.md]
  - Measurements: [docs/results.md, docs/benchmarks.md]
  - The project: [docs/architecture.md, CONTRIBUTING.md, SECURITY.md, CHANGELOG.md]
