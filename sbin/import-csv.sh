#!/bin/sh
# Imports CSV files into a cluster; see --help.
set -eu
. "$(dirname "$(readlink -f "$0")")/lib.sh"
run_command import-csv "$@"
