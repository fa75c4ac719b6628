#!/bin/sh
# Stops the SyncTools that were started from a directory; see --help.
set -eu
. "$(dirname "$(readlink -f "$0")")/../sbin/lib.sh"

usage() {
  cat <<'HELP'
Usage: stop-synctool.sh [--home DIR]

Stop the SyncTools that were started from a directory, and wait until they have exited. Export tasks lose no data.

Options:
  --home DIR   the --home of start-synctool.sh, or else the directory it was started in (default: the current directory)

Examples:
  sbin/stop-synctool.sh --home /var/lib/ringtide
HELP
}

stop_programs synctool SyncTool 'packages/cli/src/synctool/main[.]ts|dist/programs/synctool[.]js' "$@"
