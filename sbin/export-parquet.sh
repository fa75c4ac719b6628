#!/bin/sh
# Exports rows to Parquet files in a directory; see --help.
set -eu
. "$(dirname "$(readlink -f "$0")")/lib.sh"
run_command export-parquet "$@"
