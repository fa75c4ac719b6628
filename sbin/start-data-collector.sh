#!/bin/sh
# Streams the rows of the local nodes to export tasks; see --help.
set -eu
. "$(dirname "$(readlink -f "$0")")/lib.sh"
run_command collector "$@"
