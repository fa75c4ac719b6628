#!/bin/sh
# Manages the tasks that export rows to tables; see --help.
set -eu
. "$(dirname "$(readlink -f "$0")")/lib.sh"
run_command export "$@"
