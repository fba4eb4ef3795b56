"""The templates that turn a question into a prompt, and the way back."""

from typing import Any

PLACEHOLDER = "{problem}"
PYTHON = "python"
TOOL_NAME = "run_python"  # OpenAI reserves the name `python`
PYTHON_HINT = " To calculate, write code that prints the result in a ```python block. You will then see its output."
PYTHON_TOOL: dict[str, Any] = {
    "type": "function",
    "function": {
        "name": TOOL_NAME,
        "description": "Run Python code in a notebook that keeps its variables. You get what it prints and its last "
        "expression. It has sympy, numpy and mpmath, no network, and 10 seconds per call.",
        "parameters": {"type": "object", "properties": {"code": {"type": "string"}}, "required": ["code"]},
    },
}
FEW_SHOT = {
    "gsm8k-4-shot": "gsm8k_examples.jsonl",
    "gsm8k-4-shot-fine": "gsm8k_fine_examples.jsonl",
    "math-4-shot": "examples.jsonl",
}
"""Prompts that begin with four solved problems like those of a public set, and their files in `quorum/problems/`. With
`solutions: programs`, they show programs. The solutions of `fine` take smaller steps."""
PROMPTS = {
    "boxed": "{problem}\nPlease reason step by step, and put your final answer within \\boxed{}.",
    "solution": "Problem: {problem}\nSolution:\n",
    "problem": "{problem}",
    PYTHON: "{problem}\nPlease reason step by step, and put your final answer within \\boxed{}." + PYTHON_HINT,
    "program": "{problem}\nWrite a Python program that calculates the answer and stores it in the variable `answer`. "
    "Put one calculation on each line, and use only numbers, arithmetic and the module math. Write nothing else.",
    "code": "{problem}\n\nSolve this problem in Python. Write the complete program in one Markdown code block.",
    **dict.fromkeys(FEW_SHOT, "Problem: {problem}\nSolution:\n"),
}
"""Ways to ask for a solution: `boxed` suits chat models, `program` asks for a program that Quorum runs, `code` suits
problems with unit tests, and the names in FEW_SHOT suit base models. Generators that Quorum trains learn `solution`."""


def question_in(text: str) -> str:
    """The question in a text that was made from one of PROMPTS. Other texts are returned unchanged."""
    for template in PROMPTS.values():
        before, _, after = template.partition(PLACEHOLDER)
        if (before or after) and text.startswith(before) and text.endswith(after):
            return text[len(before) : len(text) - len(after)]
    return text
