#!/bin/sh
# Installs a node, a nightly backup or the tables gateway as a systemd service; see --help.
set -eu
. "$(dirname "$(readlink -f "$0")")/lib.sh"
run_command setup "$@"
