#!/bin/sh
# Installs a node or a nightly backup as a systemd service; see --help.
set -eu
. "$(dirname "$(readlink -f "$0")")/lib.sh"
run_program setup "$@"
