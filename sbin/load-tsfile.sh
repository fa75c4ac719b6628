#!/bin/sh
# Loads TsFiles and data directories of Apache IoTDB into a cluster; see --help.
set -eu
. "$(dirname "$(readlink -f "$0")")/lib.sh"
run_command load "$@"
