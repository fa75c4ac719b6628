#!/bin/sh
# Makes stand-ins for the two public images that the Dockerfile starts from, for a machine that reaches Debian's packages
# and npm's, but no image registry. Needs root, debootstrap, npm and a Docker engine.
set -eu
project="$(readlink -f "$(dirname "$(readlink -f "$0")")/../../..")"
directory="$(mktemp -d)"
trap 'rm -rf "$directory"' EXIT

# The names of the images, in the order of the Dockerfile: first the one with npm, then the one without.
set -- $(sed -n 's/^FROM \([^ ]*\).*/\1/p' "$project/Dockerfile" | uniq)

debootstrap --variant=minbase bookworm "$directory" >/dev/null
rm -rf "$directory"/var/cache/apt/* "$directory"/var/lib/apt/lists/* "$directory"/usr/share/doc "$directory"/usr/share/locale
tar -C "$directory" -c . | docker import - "$2"

# What the machine trusts, because the way to npm's registry may lead through a proxy of its own.
mkdir -p "$directory/etc/ssl/certs" "$directory/usr/local/lib/node_modules"
cp -L /etc/ssl/certs/ca-certificates.crt "$directory/etc/ssl/certs/"
cp "$project"/node_modules/node-linux-*/bin/node "$directory/usr/local/bin/"
cp -RL "$(dirname "$(dirname "$(readlink -f "$(command -v npm)")")")" "$directory/usr/local/lib/node_modules/npm"
ln -s ../lib/node_modules/npm/bin/npm-cli.js "$directory/usr/local/bin/npm"
ln -s ../lib/node_modules/npm/bin/npx-cli.js "$directory/usr/local/bin/npx"
tar -C "$directory" -c . |
  docker import --change 'ENV NODE_EXTRA_CA_CERTS=/etc/ssl/certs/ca-certificates.crt' - "$1"
