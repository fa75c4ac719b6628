"""The credentials that the checks log in with."""

import os

USER = os.environ.get("COMPAT_USER", "root")
PASSWORD = os.environ.get("COMPAT_PASSWORD", "root")
