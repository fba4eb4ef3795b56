"""Grade cases from standard input with whichever Quorum is on the path, so also with that of another commit."""

import inspect
import json
import sys

import quorum


def main() -> None:
    has_tolerance = "tolerance" in inspect.signature(quorum.grade).parameters
    for problem, solution, expected, _, tolerance in json.load(sys.stdin):
        is_right = is_exact = quorum.grade(solution, expected=expected, problem=problem)
        if tolerance and has_tolerance:
            is_right = quorum.grade(solution, expected=expected, problem=problem, tolerance=tolerance)
        print(json.dumps([quorum.extract(solution, problem=problem), is_right, is_exact]))


if __name__ == "__main__":
    main()
