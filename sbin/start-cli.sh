#!/bin/sh
# The SQL shell; see --help.
set -eu
. "$(dirname "$(readlink -f "$0")")/lib.sh"
run_command sql "$@"
