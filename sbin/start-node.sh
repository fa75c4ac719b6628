#!/bin/sh
# Starts a node in the foreground; see --help.
set -eu
. "$(dirname "$(readlink -f "$0")")/lib.sh"
run_command start "$@"
