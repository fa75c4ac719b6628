#!/bin/sh
# Sets a new password for the user root; see --help.
set -eu
. "$(dirname "$(readlink -f "$0")")/lib.sh"
run_command set-root-password "$@"
