#!/bin/sh
# Inspects and administers a cluster; see --help.
set -eu
. "$(dirname "$(readlink -f "$0")")/lib.sh"
run_command nodetool "$@"
