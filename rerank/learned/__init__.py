"""A reranker that learns from graded samples which answer to choose, without a language model.

Start with `reranker.py`, then `training.py`.

The suffix of an array names its axes, and the rest says what an entry is. So `votes_A` has the votes of each answer,
`problem_Q` the index of each subset's problem, and `logits_KA` a logit for each split and answer.

    P   problems
    S   samples, of all problems in a row
    Q   subsets of a problem's samples
    D   draws: the samples of all subsets in a row, so a sample appears once for each subset that has it
    A   distinct answers, of all subsets in a row
    E   entries of lists, such as the numbers that each solution mentions
    F   features
    K   random splits of the problems into folds
"""
