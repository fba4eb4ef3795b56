"""Print what the gates do on the recorded programs of the validation sets."""

from lab.studies.cascade.replay import tables

if __name__ == "__main__":
    print(*tables(), sep="\n\n")
