import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { VERSION } from "@ringtide/common";
import { eventually } from "@ringtide/testkit/testing";
import { Machine, prepareSite } from "./machine.ts";
import { Page } from "./page.ts";
import { sql } from "./plant-programs.ts";
import { check, say, shows } from "./steps.ts";

/*
 * Types the commands of README.md, docs/install.md and docs/upgrading.md that need npm into a container. npm works
 * offline there, from the host's cache. SITE_CHECKOUT has the results of "Build", and SITE_RELEASE is release 0.6.0.
 */
const ROOT = "root:secret-password";
const install = new Page("docs/install.md");

prepareSite();
const machine = new Machine("10.0.0.1", { hasNpm: true });
// The release is packed in an overlay, because other tests share its checkout.
const copy = `
  cp "$SITE_CHECKOUT"/ringtide-*.tgz "$1" && git clone -q "$SITE_CHECKOUT" "$1"/checkout
  mkdir -p /mnt/release/{root,changes,work} && cd /mnt/release
  mount -t overlay overlay -o "lowerdir=$SITE_RELEASE,upperdir=changes,workdir=work" root
  cd root && npm pack --silent --pack-destination "$1"`;
execFileSync("bash", ["-ec", copy, "bash", `${machine.root}/root`], { stdio: ["ignore", "ignore", "inherit"] });
await machine.boot();

/** The nodes of a local cluster must run on the Node.js that npm installed, and not on the system's. */
async function checkLocalCluster(what: string, output: string): Promise<void> {
  const [, pid, http] = /^node 3 +pid (\d+).*\n +http (\S+)/m.exec(output) ?? [];
  shows(what, await machine.run(`readlink /proc/${pid}/exe`), /\S+\/node-linux-\w+\/bin\/node/);
  await machine.run(`node -e 'fetch("http://${http}/ready").then(({ ok }) => process.exit(ok ? 0 : 1))'`);
}

async function followReadme(): Promise<void> {
  const readme = new Page("README.md");
  const inCheckout = (script: string) => machine.run(`cd checkout\n${script}`);
  // The block's other command, npm cit, runs the tests.
  shows("the quickstart", await inCheckout(readme.code(/^\.\/sbin\/quickstart\.sh /)), /The cluster is running/);
  await inCheckout(readme.code(/quickstart\.sh --stop$/));
  const untilReady = (count: number) =>
    `timeout 120 sh -c 'until [ $(grep -c ^ready: /root/err) = ${count} ]; do sleep 0.2; done'`;
  const logged = (script: string) => inCheckout(`exec 2>/root/err; trap 'cat /root/err' EXIT\n${script}`);
  const single = await logged(`${readme.code(/start --single$/)} >/dev/null &\n${untilReady(1)}\nbin/ringtide stop`);
  shows("a single node", single, /ready: .*/);

  // The reader waits for the nodes before each nodetool command, and types the SQL into the shell.
  const cluster = readme.blocks("Run a cluster").join("").trim();
  const script = cluster.replace(/^.* status /m, `${untilReady(3)}\n$&`).replace(/^.* ring /m, `${untilReady(4)}\n$&`);
  writeFileSync(`${machine.root}/root/input.sql`, readme.blocks("Run a cluster", "sql").join(""));
  shows("four nodes", await logged(`exec </root/input.sql\n${script}`), /root\.home\.kitchen\.temperature.*21\.0.*/);
  writeFileSync(`${machine.root}/root/checkout/example.ts`, readme.blocks("Run a cluster", "ts").join(""));
  await inCheckout(readme.code(/^sbin\/stop-node\.sh /));
  shows("the client library", await inCheckout(readme.code(/^npx node /)), /11\.75/);
  await inCheckout("for n in 1 3 4; do sbin/stop-node.sh --home /tmp/node$n; done");
}

async function installWithNpm(): Promise<void> {
  const [global = "", removeEngines = "", fromGit = ""] = install.blocks("Install with npm");
  await checkLocalCluster("npm install -g", await machine.run(global));
  await machine.run(`ringtide local stop; ${removeEngines}`);
  shows("without the engines", await machine.run("! ringtide tables 2>&1"), /--include=optional/);
  await checkLocalCluster("the nodes still run on", await machine.run("ringtide local start"));
  await machine.run(`ringtide local stop; ${install.code(/^npm uninstall/)}; hash -r; ! type ringtide`);

  const inHome = global.replace("\n", ` ${install.code(/^--prefix/)}\n`);
  await checkLocalCluster("with --prefix", await machine.run(`PATH=~/.local/bin:$PATH\n${inHome}`));
  await machine.run("~/.local/bin/ringtide local stop; rm -r ~/.local");

  const project = fromGit.replace("git+https://HOST/PATH.git", "git+file:///root/checkout");
  await checkLocalCluster("from Git", await machine.run(`mkdir project && cd project\n${project}`));
  await machine.run("cd project && npx ringtide local stop");
}

let rows = 0;

/** Checks the version of the service and its rows, and writes another row. */
async function checkService(what: string, version: string): Promise<void> {
  const versionOf = () => sql(ROOT, "SHOW VERSION").catch(() => "");
  await eventually(`${what} serves`, async () => /^\d+\.\d+\.\d+/m.test(await versionOf()));
  shows(what, await versionOf(), new RegExp(`^${version}`, "m"));
  await sql(ROOT, `INSERT INTO root.a.d(time, s) VALUES (${++rows}, 1)`);
  check("its rows", Number((await sql(ROOT, "SELECT count(s) FROM root.a.d")).trim().split("\n").at(-1)), rows);
}

async function upgradeAndReturn(): Promise<void> {
  const page = new Page("docs/upgrading.md");
  const [upgrade = ""] = page.blocks("Upgrade a cluster");
  const settings = "/etc/ringtide/ringtide-cluster.properties";
  await machine.run(`
    npm install -g ./ringtide-0.6.0.tgz
    (umask 077; echo secret-password >password)
    ringtide setup node 10.0.0.1 --password-file password`);
  await checkService("the release, from npm", "0.6.0");
  await machine.run(`echo '${page.blocks("Hold an upgrade", "properties").join("")}' >>${settings}\n${upgrade}`);
  await checkService("the archive", VERSION);
  await machine.run(`
    systemctl stop ringtide
    ${page.code(/^ln -sf "/)}
    sed -i /hold_upgrade_at/d ${settings}
    systemctl start ringtide`);
  await checkService("back on the release", "0.6.0");
  const withNpm = upgrade.replace(/^ *tar .*/m, "").replace(/(^ *ln .*\n)+/m, `${page.code(/^npm install -g/)}\n`);
  await machine.run(withNpm.replace("/opt/ringtide", install.code(/^\$\(npm root -g\)/)));
  await checkService("upgraded with npm", VERSION);
}

await followReadme();
await installWithNpm();
await upgradeAndReturn();
say("every installation has ended in a running node");
process.exit(); // this ends the machine with its namespaces
