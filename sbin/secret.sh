#!/bin/sh
# Prints, creates or rotates the cluster secret; see --help.
set -eu
. "$(dirname "$(readlink -f "$0")")/lib.sh"
run_command secret "$@"
