#!/bin/sh
# Exports query results to CSV files; see --help.
set -eu
. "$(dirname "$(readlink -f "$0")")/lib.sh"
run_command export-csv "$@"
