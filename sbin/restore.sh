#!/bin/sh
# Restores a backup as a new cluster, or one path into a running cluster; see --help.
set -eu
. "$(dirname "$(readlink -f "$0")")/lib.sh"
run_command restore "$@"
