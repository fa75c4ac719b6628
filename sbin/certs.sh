#!/bin/sh
# Creates TLS certificates for the nodes of a cluster; see --help.
set -eu
. "$(dirname "$(readlink -f "$0")")/lib.sh"
run_command certs "$@"
