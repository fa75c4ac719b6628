#!/bin/sh
# Sends the rows of the node on this machine to another cluster; see --help.
set -eu
. "$(dirname "$(readlink -f "$0")")/lib.sh"
run_command sync "$@"
