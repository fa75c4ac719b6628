#!/bin/sh
# Stops the SyncTools that were started from a directory; see --help.
set -eu
. "$(dirname "$(readlink -f "$0")")/../sbin/lib.sh"

usage() {
  cat <<'HELP'
Usage: stop-synctool.sh [--home DIR]

Stops the SyncTools that were started from a directory, and waits until they have ended. Their tasks lose nothing.

  --home DIR   the --home of start-synctool.sh (default: the current directory)

Examples:
  sbin/stop-synctool.sh --home /var/lib/ringtide
HELP
}

stop_programs synctool SyncTool 'packages/cli/src/synctool/main[.]ts|dist/programs/synctool[.]js' "$@"
