#!/bin/sh
# Restores a backup: as a new cluster, or a part of it into a running one; see --help.
set -eu
. "$(dirname "$(readlink -f "$0")")/lib.sh"
run_program restore "$@"
