#!/bin/sh
# Stops the sync clients that were started from a directory; see --help.
set -eu
. "$(dirname "$(readlink -f "$0")")/../sbin/lib.sh"

usage() {
  cat <<'HELP'
Usage: stop-sync-client.sh [--home DIR]

Stop the sync clients listed in DIR/run cleanly (SIGTERM), and wait until they have exited. When restarted, they
resume where they stopped.

Options:
  --home DIR   the --home of start-sync-client.sh, or else the directory it was started in (default: the current directory)

Examples:
  sbin/stop-sync-client.sh
  sbin/stop-sync-client.sh --home /var/lib/ringtide
HELP
}

stop_programs sync-client "sync client" 'packages/cli/src/sync-client/main[.]ts|dist/programs/sync[.]js' "$@"
