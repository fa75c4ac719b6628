#!/bin/sh
# Writes the tables of export tasks; see --help.
set -eu
. "$(dirname "$(readlink -f "$0")")/lib.sh"
run_command synctool "$@"
