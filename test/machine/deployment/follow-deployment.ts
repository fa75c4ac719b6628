import { connect, fetchStatus } from "@ringtide/client";
import { eventually } from "@ringtide/testkit/testing";
import { logToFile } from "./log-file.ts";
import { Machine, prepareSite } from "./machine.ts";
import { INSTALL_ARCHIVE, Page } from "./page.ts";
import { check, say, shows } from "./steps.ts";

/*
 * Follows docs/deployment.md on three containers. Partitions one for a while, reboots
 * each, and adds a fourth. It must run in its own network, mount and PID namespaces, as site.ts starts it,
 * so that it leaves nothing on the host.
 */
const ADDRESSES = ["10.0.0.1", "10.0.0.2", "10.0.0.3"];
const CLIENT_PORT = 55560;
const UNIT = "/etc/systemd/system/ringtide.service";
const UP_MS = 60_000;
const ROOT = { user: "root", password: "the-password-of-root" };

const page = new Page("docs/deployment.md");
prepareSite();
const machines = ADDRESSES.map((address) => new Machine(address));
const [first, , third] = machines;
if (first === undefined || third === undefined) throw new Error("no machines");

/** The healthy state that the page describes: all nodes are up, every group has a leader, and every replica serves. */
async function isWhole(): Promise<boolean> {
  const reports = await Promise.all(
    machines.map(({ address: host }) => fetchStatus({ host, port: CLIENT_PORT }, ROOT).catch(() => undefined)),
  );
  return reports.every(
    (report) =>
      report?.nodes.every((node) => node.alive) === true &&
      report.groups.every((group) => group.leader > 0 && group.replicas.every((replica) => replica.serves === true)),
  );
}

/** Returns true if the node has a replica of at least one data group. */
async function hasReplicas(node: number): Promise<boolean> {
  const { groups } = await fetchStatus({ host: ADDRESSES[0] ?? "", port: CLIENT_PORT }, ROOT);
  return groups.filter(({ replicas }) => replicas.some((replica) => replica.node === node)).length > 1;
}

/** Printed on the first machine, once the archive is installed. */
let secret = "";

function filledIn(script: string, { address }: Machine): string {
  return script.replace("address=10.0.0.1", `address=${address}`).replace("PUT-YOUR-OWN-HERE", secret);
}

async function onEach(script: string): Promise<void> {
  await Promise.all(machines.map((machine) => machine.run(filledIn(script, machine))));
}

await Promise.all(machines.map((machine) => machine.boot()));
say(`three machines, ${ADDRESSES.join(", ")}`);
for (const script of [INSTALL_ARCHIVE, ...page.blocks("Install")]) await onEach(script);
secret = (await first.run(page.code(/^ringtide secret --new$/))).trim();
for (const script of page.blocks("Configure")) await onEach(script);
const [startService = "", setPassword = "", look = ""] = page.blocks("Start");
await onEach(startService);
say("installed, configured and started as the page says");
check("what systemd has against the unit", await first.run(`systemd-analyze verify ${UNIT} 2>&1`), "");
const isReady = async (): Promise<boolean> =>
  (await fetch(`http://${first.address}:18080/ready`).catch(() => undefined))?.ok === true;
await eventually("the first node is ready", isReady, { limitMs: UP_MS });
const refusal = await fetchStatus({ host: first.address, port: CLIENT_PORT }).then(() => "admitted", String);
shows("another machine, before root has a password", refusal, /set-root-password/);
await first.run(`export RINGTIDE_NEW_PASSWORD=${ROOT.password}\n${setPassword}`);
await eventually("the cluster is there", isWhole, { limitMs: UP_MS });
const shown = await first.run(`export RINGTIDE_PASSWORD=${ROOT.password}\n${look}`);
check("the row that the page writes comes back", shown.includes("21.5"), true);

const listening = await first.run("cat /proc/net/tcp");
const open = [...listening.matchAll(/: \w+:(\w{4}) \w+:0000 0A/g)].map(([, port = ""]) => Number.parseInt(port, 16));
check(
  "ports of the page's table that are closed",
  page.ports().filter((port) => !open.includes(port)),
  [],
);

const session = await connect({ addresses: ADDRESSES.map((host) => `${host}:${CLIENT_PORT}`), ...ROOT });
/** The number of rows in root.home.kitchen. The page's own example wrote the first. */
let rows = 1;
async function write(): Promise<void> {
  await session.execute(`INSERT INTO root.home.kitchen(time, temperature) VALUES (${rows++}, 1)`);
}
/** Counts the rows through one machine. */
async function rowsAt({ address }: Machine, consistency: "mid" | "weak" = "mid"): Promise<number> {
  const reader = await connect({ addresses: [`${address}:${CLIENT_PORT}`], ...ROOT });
  const found = await (await reader.execute("SELECT temperature FROM root.home.kitchen", { consistency })).toArray();
  await reader.close();
  return found.length;
}

// The third node is the header node of the kitchen's group, so another node must take over as leader.
await third.unplug();
await write();
await eventually(
  "the others miss the third",
  async () => {
    const { nodes } = await fetchStatus({ host: first.address, port: CLIENT_PORT }, ROOT);
    return nodes.some(({ alive }) => !alive);
  },
  { limitMs: UP_MS },
);
await third.plugInAgain();
await eventually("the third is back", isWhole, { limitMs: UP_MS });
check(`rows at ${third.address}, which was cut off while one was written`, await rowsAt(third), rows);
await eventually("the third has the row itself", async () => (await rowsAt(third, "weak")) === rows, {
  limitMs: UP_MS,
});

for (const machine of machines) {
  await machine.shutDown();
  await write();
  await machine.boot();
  await eventually(`${machine.address} is back`, isWhole, { limitMs: UP_MS });
  say(`${machine.address} rebooted: a row was written meanwhile, and the node is back`);
}

await logToFile(first, page);
await eventually(`${first.address} is back`, isWhole, { limitMs: UP_MS });

const fourth = new Machine("10.0.0.4");
await fourth.boot();
machines.push(fourth);
check("the secret that a member prints", (await first.run(page.code(/^ringtide secret$/))).trim(), secret);
const [toJoin = ""] = page.blocks("Add a machine");
for (const script of [INSTALL_ARCHIVE, ...page.blocks("Install"), ...page.blocks("Configure"), toJoin, startService])
  await fourth.run(filledIn(script, fourth));
await eventually("the fourth machine has joined", async () => (await isWhole()) && (await hasReplicas(4)), {
  limitMs: UP_MS,
});
check("rows at the fourth machine", await rowsAt(fourth), rows);
check("rows at the end", await rowsAt(first), ADDRESSES.length + 2);
await session.close();
process.exit(); // this ends the machines with their namespaces
