#!/bin/sh
# Runs a cluster on this machine; see --help.
set -eu
. "$(dirname "$(readlink -f "$0")")/lib.sh"
run_command local "$@"
