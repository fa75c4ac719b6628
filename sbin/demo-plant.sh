#!/bin/sh
# Loads a simulated plant into a running cluster; see --help.
set -eu
. "$(dirname "$(readlink -f "$0")")/lib.sh"
run_command demo-plant "$@"
