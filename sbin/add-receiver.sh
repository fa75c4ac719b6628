#!/bin/sh
# Adds a receiver of alerts, and sends it a test message; see --help.
set -eu
. "$(dirname "$(readlink -f "$0")")/lib.sh"
run_command add-receiver "$@"
