#!/bin/sh
# Makes a backup of a running cluster, and lists, verifies and tidies backups; see --help.
set -eu
. "$(dirname "$(readlink -f "$0")")/lib.sh"
run_program backup "$@"
