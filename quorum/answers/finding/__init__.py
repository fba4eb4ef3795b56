"""Find the answer in a solution. `marks.py` takes the last box, tag or statement, or else the concluding value."""
