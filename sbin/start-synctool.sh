#!/bin/sh
# Writes the tables of exports; see --help.
set -eu
. "$(dirname "$(readlink -f "$0")")/lib.sh"
run_program synctool "$@"
