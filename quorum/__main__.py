"""`python -m quorum`."""

import os
import sys

if __name__ == "__main__":
    # `-m` puts the current folder before the libraries, so a file there such as random.py would run in place of one.
    if not sys.flags.safe_path and sys.path[0] == os.getcwd() != os.path.dirname(os.path.dirname(__file__)):
        del sys.path[0]

    from quorum.cli import main

    sys.exit(main())
