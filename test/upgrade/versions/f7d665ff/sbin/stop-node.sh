#!/bin/sh
# Stops the nodes that were started from a directory; see --help.
set -eu
. "$(dirname "$(readlink -f "$0")")/../sbin/lib.sh"

usage() {
  cat <<'HELP'
Usage: stop-node.sh [--home DIR]

Stop the nodes that were started from a directory cleanly (SIGTERM), and wait until they have exited. Only the nodes
listed in DIR/run are affected.

Options:
  --home DIR   the --home of start-node.sh, or else the directory it was started in (default: the current directory)

Examples:
  sbin/stop-node.sh
  sbin/stop-node.sh --home /var/lib/ringtide
HELP
}

stop_programs node node 'packages/server/src/main[.]ts|dist/programs/node[.]js' "$@"
