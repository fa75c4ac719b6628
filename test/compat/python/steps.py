"""Runs named checks, prints one line for each, and tracks whether any failed."""

import sys


class Steps:
    def __init__(self):
        self.failed = 0

    def same(self, name, expected, ask):
        """Expects this result."""
        try:
            got = ask()
        except Exception as error:
            got = f"{type(error).__name__}: {error}"
        self._report(name, expected, got, got == expected)

    def passes(self, name, act, *args):
        """Expects no exception."""

        def run():
            act(*args)
            return "done"

        self.same(name, "done", run)

    def fails(self, name, message, act, *args):
        """Expects an exception that contains the message."""
        got = "no error"
        try:
            act(*args)
        except Exception as error:
            got = f"{type(error).__name__}: {error}"
        self._report(name, f"an error with {message}", got, message.lower() in got.lower())

    def exit(self):
        """Exits, after printing a line that tells the runner that all checks have run."""
        print("end")
        sys.exit(1 if self.failed else 0)

    def _report(self, name, expected, got, is_right):
        if not is_right:
            self.failed += 1
        line = f"ok {name}" if is_right else f"FAILED {name}: expected {expected} got {got}"
        print(line.replace("\n", " / "), flush=True)
