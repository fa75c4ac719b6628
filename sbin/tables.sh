#!/bin/sh
# Serves a cluster's series as tables to PostgreSQL clients; see --help.
set -eu
. "$(dirname "$(readlink -f "$0")")/lib.sh"
run_command tables "$@"
