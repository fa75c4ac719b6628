"""Runs SQL statements and checks their results. ../README.md describes the file format."""

import re
from pathlib import Path


def check_file(file, group, steps, run):
    text = Path(file).read_text(encoding="utf-8").replace("$SG", group).strip()
    for block in re.split(r"\n\n+", text):
        name, sql, *answer = block.split("\n")
        if answer and answer[0].startswith("! "):
            steps.fails(name[2:], answer[0][2:], run, sql)
        else:
            steps.same(name[2:], "\n".join(answer), lambda: "\n".join(run(sql)))
