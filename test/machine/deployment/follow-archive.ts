import { execFile, execFileSync } from "node:child_process";
import { readFileSync, readlinkSync } from "node:fs";
import { networkInterfaces } from "node:os";
import { promisify } from "node:util";
import { CHROMIUM, launchChromium } from "../../support/chromium.ts";
import { Page } from "./page.ts";
import { check, say, shows } from "./steps.ts";

/* Types "Unpack and run" of docs/install.md as an ordinary user, without a network or Node.js. site.ts starts it. */

const NOBODY = 65_534;
const HOME = "/mnt/a user";
const CLUSTER = `${HOME}/.ringtide-quickstart`;

// The user's PATH has all programs of the system, except for those of Node.js.
const prepare = `
  mount -t tmpfs -o mode=755 tmpfs /mnt && ip link set lo up
  mkdir /mnt/bin && ln -s /usr/bin/* /mnt/bin/ && rm -f /mnt/bin/{node,nodejs,npm,npx,corepack}
  mkdir "$1" && cp "$SITE_ARCHIVES"/{SHA256SUMS,*-linux-x64.tar.gz} "$1" && chown -R ${NOBODY}:${NOBODY} "$1"`;
execFileSync("bash", ["-ec", prepare, "bash", HOME], { stdio: "inherit" });

async function type(script: string): Promise<string> {
  const user = { uid: NOBODY, gid: NOBODY, cwd: HOME, env: { HOME, PATH: "/mnt/bin" } };
  return (await promisify(execFile)("bash", ["-ec", script], user)).stdout;
}

check("network interfaces", Object.keys(networkInterfaces()), ["lo"]);
check("the user, and Node.js on the PATH", await type("id -un; type -P node npm || true"), "nobody\n");

const [unpack = "", unpackTables = ""] = new Page("docs/install.md").blocks("Unpack and run");
shows("the quickstart", await type(unpack), /The cluster is running/);
const [ringtide] = /^\S+\/bin\/ringtide/m.exec(unpack) ?? [];

interface Node {
  readonly pid: number;
  readonly rpc: string;
  readonly http: string;
}
const { nodes } = JSON.parse(readFileSync(`${CLUSTER}/cluster.json`, "utf8")) as { nodes: [Node, Node, Node] };
const [first, second, third] = nodes;
const programs = nodes.map(({ pid }) => readlinkSync(`/proc/${pid}/exe`));
shows("the three nodes run", programs.join("\n"), /^(\/mnt\/a user\/ringtide-\S+\/node_modules\/\.bin\/node)\n\1\n\1$/);
shows("native checksums", readFileSync(`/proc/${first.pid}/maps`, "utf8"), /crc32\.linux-x64-gnu\.node/);

const sql = ({ rpc }: Node, text: string) => type(`${ringtide} sql -h ${rpc} --format csv -e '${text}'`);
await sql(first, "INSERT INTO root.hall.oven(time, temperature) VALUES (1000, 181.5)");
await type(`kill -9 ${first.pid}`);
await sql(second, "INSERT INTO root.hall.oven(time, temperature) VALUES (2000, 183)");
const SUM = "SELECT sum(temperature) FROM root.hall.oven";
shows("after kill -9 of node 1, node 3 returns both rows", await sql(third, SUM), /364\.5/);

if (CHROMIUM === undefined) say("SKIPPED: there is no Chromium to open the console");
else {
  const browser = await launchChromium();
  const tab = await browser.newPage();
  await tab.goto(`http://${second.http}/#/sql?q=${encodeURIComponent(SUM)}`);
  await tab.getByRole("textbox").getByText("temperature").waitFor();
  await tab.getByRole("button", { name: /^Run/ }).first().click();
  shows("the console shows", (await tab.getByRole("gridcell").last().textContent()) ?? "", /364\.5/);
  await browser.close();
}

const refusal = await type(`! ${ringtide} tables 2>&1`);
shows("without the second archive", refusal, /unpack ringtide-tables-\S+-linux-x64\.tar\.gz in \/mnt\/a user,/);
await type(unpackTables);
const local = `${ringtide} local --dir '${CLUSTER}'`;
shows("with it", await type(`${local} stop && ${local} start --tables`), /tables: postgresql:\S+/);
await type(`${ringtide} quickstart --stop`);
say("the archive has run offline");
process.exit();
