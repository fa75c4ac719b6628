#!/bin/sh
# Copies a running InfluxDB 1 into a cluster; see --help.
set -eu
. "$(dirname "$(readlink -f "$0")")/lib.sh"
run_command import-influxdb "$@"
