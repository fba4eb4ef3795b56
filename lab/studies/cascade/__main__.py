"""Print what the gates do on the recorded programs, and how the cascade compares with solutions in words."""

from lab.studies.cascade import replay, served

if __name__ == "__main__":
    print(*replay.tables(), *served.tables(), sep="\n\n")
