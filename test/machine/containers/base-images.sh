#!/bin/sh
# Builds substitutes for the two base images of the Dockerfile, on a machine that can reach the Debian and npm packages
# but no image registry. Needs root, debootstrap, npm and a Docker engine.
set -eu
project="$(readlink -f "$(dirname "$(readlink -f "$0")")/../../..")"
directory="$(mktemp -d)"
trap 'rm -rf "$directory"' EXIT

# The image names, in Dockerfile order: first the one with npm, then the one without.
set -- $(sed -n 's/^FROM \([^ ]*\).*/\1/p' "$project/Dockerfile" | uniq)

debootstrap --variant=minbase bookworm "$directory" >/dev/null
rm -rf "$directory"/var/cache/apt/* "$directory"/var/lib/apt/lists/* "$directory"/usr/share/doc "$directory"/usr/share/locale
tar -C "$directory" -c . | docker import - "$2"

# Copy the host's CA certificates, because its route to the npm registry may go through a proxy.
mkdir -p "$directory/etc/ssl/certs" "$directory/usr/local/lib/node_modules"
cp -L /etc/ssl/certs/ca-certificates.crt "$directory/etc/ssl/certs/"
cp "$project"/node_modules/node-linux-*/bin/node "$directory/usr/local/bin/"
cp -RL "$(dirname "$(dirname "$(readlink -f "$(command -v npm)")")")" "$directory/usr/local/lib/node_modules/npm"
ln -s ../lib/node_modules/npm/bin/npm-cli.js "$directory/usr/local/bin/npm"
ln -s ../lib/node_modules/npm/bin/npx-cli.js "$directory/usr/local/bin/npx"
tar -C "$directory" -c . |
  docker import --change 'ENV NODE_EXTRA_CA_CERTS=/etc/ssl/certs/ca-certificates.crt' - "$1"
