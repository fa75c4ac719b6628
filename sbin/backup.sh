#!/bin/sh
# Backs up a running cluster, and lists, verifies and prunes backups; see --help.
set -eu
. "$(dirname "$(readlink -f "$0")")/lib.sh"
run_command backup "$@"
