#!/bin/sh
# Starts a node in the foreground and adds it to a running cluster; see --help.
set -eu
. "$(dirname "$(readlink -f "$0")")/lib.sh"
run_command add "$@"
