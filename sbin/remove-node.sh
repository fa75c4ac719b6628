#!/bin/sh
# Removes a node from its cluster; see --help.
set -eu
. "$(dirname "$(readlink -f "$0")")/lib.sh"
run_command remove "$@"
