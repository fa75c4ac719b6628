#!/bin/sh
# Gives the rows of the nodes on this machine to exports; see --help.
set -eu
. "$(dirname "$(readlink -f "$0")")/lib.sh"
run_program collector "$@"
