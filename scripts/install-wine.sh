#!/bin/sh
# install-wine.sh DIR: unpacks Debian 13's Wine 10 into a new directory, for the tests in test/machine/platforms.
# This is for Debian 12 on x64, in whose Wine 8 Node.js crashes. It needs no root, and changes nothing outside DIR.
set -eu
[ "$#" = 1 ] || { echo "Usage: install-wine.sh DIR" >&2; exit 1; }
mkdir "$1"
cd "$1"

mirror="$(apt-get indextargets --format '$(REPO_URI)' 'Codename: bookworm' 'Origin: Debian' | head -n 1)"
[ -n "$mirror" ] || { echo "apt has no package list of Debian 12: run 'apt-get update'" >&2; exit 1; }
mkdir -p apt/lists/partial apt/cache
echo "deb $mirror trixie main" >apt/trixie.list
trixie() {
  apt-get -o Dir::Etc::SourceList="$PWD/apt/trixie.list" -o Dir::Etc::SourceParts=- \
    -o Dir::State::Lists="$PWD/apt/lists" -o Dir::Cache="$PWD/apt/cache" "$@"
}
trixie update
trixie download wine64 libwine libc6 libz-mingw-w64
apt-get download patchelf
for package in *.deb; do dpkg -x "$package" .; done
rm -r apt ./*.deb

# Wine needs the glibc of Debian 13.
libraries="$PWD/usr/lib/x86_64-linux-gnu"
for program in wine64 wineserver64; do
  usr/bin/patchelf --set-interpreter "$libraries/ld-linux-x86-64.so.2" --force-rpath --set-rpath "$libraries" "usr/lib/wine/$program"
done

# Outside /usr, Wine looks for its server and its data files under these names.
ln -sf wineserver64 usr/lib/wine/wineserver
ln -s . usr/share/wine/wine

# Debian installs zlib separately. Wine loads a library from its own directory only if it has this signature.
zlib="$libraries/wine/x86_64-windows/zlib1.dll"
cp usr/x86_64-w64-mingw32/lib/zlib1.dll "$zlib"
printf 'Wine builtin DLL\0' | dd of="$zlib" bs=1 seek=64 conv=notrunc status=none

usr/lib/wine/wine64 --version
echo "export WINE_COMMAND='$PWD/usr/lib/wine/wine64'"
