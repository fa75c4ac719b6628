#!/bin/sh
# Stops the nodes that were started from a directory; see --help.
set -eu
. "$(dirname "$(readlink -f "$0")")/lib.sh"
run_command stop "$@"
