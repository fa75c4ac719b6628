#!/bin/sh
# try.sh SPEC [FLAG...]: installs ringtide in a new directory as a user would, with node and npm from the PATH. Then
# starts three nodes, and uses them from JavaScript, TypeScript, the command line, line protocol and the web console.
# SPEC is an argument of `npm install`: a tarball, or git+file:///path/to/clone (for which npm 12 needs
# npm_config_allow_git=all). The flags go to `ringtide local start`.
set -eu
spec="$1"
shift
[ ! -e "$spec" ] || spec="$(readlink -f "$spec")"
directory="$(mktemp -d)"
cd "$directory"
echo "node $(node --version), npm $(npm --version), user $(id -un), $directory"

say() { printf '\n$ %s\n' "$*"; "$@"; }

began="$(date +%s)"
say npm install "$spec"
echo "took $(($(date +%s) - began)) s, $(du -sm node_modules | cut -f 1) MB"
say npm ls
say npx ringtide --version
say npx ringtide local start "$@"
# Also stops the nodes if a step fails.
trap 'npx ringtide local stop' EXIT
# address_of PORT_NAME: prints that address of the first node.
address_of() { sed -n "s/.*\"$1\": \"\(.*\)\".*/\1/p" ringtide-local/cluster.json | head -n 1; }
address="$(address_of rpc)"

cat >write.mjs <<'JS'
import { connect, tabletFromArrays } from "ringtide";
const session = await connect({ addresses: [process.argv[2]] });
const columns = [{ name: "temperature", type: "DOUBLE", values: [20.5, 21] }];
await session.insert(tabletFromArrays({ device: "root.home.kitchen", times: [1000, 2000], columns }));
await session.close();
JS
say node write.mjs "$address"

cat >read.ts <<'TS'
import { connect, type Row } from "ringtide";
async function main(address: string): Promise<void> {
  const session = await connect({ addresses: [address] });
  const rows: readonly Row[] = await (await session.execute("SELECT temperature FROM root.home.kitchen")).toArray();
  for (const row of rows) console.log(row.time, row.values);
  await session.close();
}
void main(process.argv[2] ?? "");
TS
npm install --no-save typescript @types/node >npm.log 2>&1
say npx tsc --strict --module node16 --target es2022 --types node --ignoreConfig read.ts
say node read.js "$address"

say npx ringtide sql -p "${address##*:}" -e "SELECT * FROM root.home"

cat >lines.mjs <<'JS'
const [influx, http] = process.argv.slice(2);
const body = "climate,room=cellar temperature=11.5";
const written = await fetch(`http://${influx}/write?db=home`, { method: "POST", body });
const read = await fetch(`http://${http}/sql?format=csv`, { method: "POST", body: "SELECT * FROM root.home.climate.*" });
const csv = await read.text();
console.log(`write: ${written.status}, read: ${read.status}\n${csv.trim()}`);
if (written.status !== 204 || !/room:cellar\.temperature\s+\S+,11\.5\s*$/.test(csv)) process.exit(1);
const workbook = await fetch(`http://${http}/sql?format=xlsx`, { method: "POST", body: "SHOW VERSION" });
if (!(await workbook.text()).includes("xl/workbook.xml")) process.exit(1);
JS
say node lines.mjs "$(address_of influx)" "$(address_of http)"

say npx ringtide export-parquet lake -p "${address##*:}"
say ls lake/root.home

console="http://$(address_of http)/"
cat >console.mjs <<'JS'
for (const path of ["", "console/app.js", "console/shared.js", "console/sql.js", "console/app.css"]) {
  const { status, url } = await fetch(process.argv[2] + path);
  console.log(status, url);
  if (status !== 200) process.exit(1);
}
JS
say node console.mjs "$console"
if command -v chromium >/dev/null; then
  # Chromium has no sandbox for root. The other flags keep it from contacting any other host.
  chromium --headless --no-sandbox --user-data-dir="$directory/chromium" --no-first-run --no-proxy-server \
    --disable-background-networking --disable-component-update --disable-sync --disable-quic \
    --host-resolver-rules="MAP * ~NOTFOUND, EXCLUDE 127.0.0.1" \
    --virtual-time-budget=2000 --dump-dom "$console#/sql" >console.html 2>chromium.log
  say grep -o -m 1 'class="cm-editor' console.html
else
  echo "SKIPPED: the web console in a browser, because chromium is not on the PATH"
fi

trap - EXIT
say npx ringtide local stop
rm -r "$directory"
