/**
 * Two Sparkplug libraries publish through the manual's mosquitto bridge to three nodes. The node with the bridge's
 * connection is killed while they do, and rebirths reassign all aliases. Finally the edge nodes are killed.
 */
import { deepStrictEqual } from "node:assert";
import { type ChildProcess, spawn } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir, userInfo } from "node:os";
import { join } from "node:path";
import { connect, type Session } from "@ringtide/client";
import { eventually, freePort } from "@ringtide/testkit/testing";
import { atExit } from "../../robustness/support/at-exit.ts";
import { NO_TIMEOUTS } from "../../support/cluster.ts";
import { PROJECT } from "../../support/scripts.ts";
import { fetchSparkplugKit, SPARKPLUG_KIT } from "../guides/kits.ts";
import { LocalCluster } from "../support/cluster.ts";

const STEPS = 600;
const STEPS_PER_BIRTH = 280;
const START_MS = Date.now() - 60_000;
const EDGE_NODES = ["npm", "pypi"] as const;

/** A name, its Sparkplug type, and its value in each step. */
const METRICS: readonly (readonly [string, string, (step: number) => number | boolean | string])[] = [
  ["Inputs/i8", "Int8", (step) => (step % 256) - 128],
  ["Inputs/i16", "Int16", (step) => step - 32_768],
  ["Inputs/i32", "Int32", (step) => step - 2 ** 31],
  ["Inputs/i64", "Int64", (step) => step - 2 ** 52],
  ["Counters/u8", "UInt8", (step) => step % 256],
  ["Counters/u16", "UInt16", (step) => 65_535 - step],
  ["Counters/u32", "UInt32", (step) => 2 ** 32 - 1 - step],
  ["Counters/u64", "UInt64", (step) => 2 ** 52 + step],
  ["Motor/Oil temp", "Float", (step) => (step - 100) / 10],
  ["Motor/Load", "Double", (step) => step / 7],
  ["Motor/On", "Boolean", (step) => step % 3 === 0],
  ["Order/Größe", "String", (step) => `№ ${step}`],
];

const steps = Array.from({ length: STEPS }, (_, step) => {
  const isBirth = step % STEPS_PER_BIRTH === 0;
  const metrics = METRICS.map(([name, type, valueAt], i) => ({
    ...(isBirth && { name }),
    alias: 1 + ((i + Math.floor(step / STEPS_PER_BIRTH)) % METRICS.length),
    type,
    value: valueAt(step),
    timestamp: START_MS + step,
  }));
  return { isBirth, metrics };
});

function blockOf(page: string, language: string): string {
  const text = readFileSync(join(PROJECT, "docs", page), "utf8");
  return text.split(`\`\`\`${language}\n`)[1]?.split("```")[0] ?? "";
}

function start(program: string, args: readonly string[]): ChildProcess {
  const child = spawn(program, args, { cwd: SPARKPLUG_KIT, stdio: ["ignore", "ignore", "inherit"] });
  atExit(() => child.kill("SIGKILL"));
  return child;
}

async function pointsOf(session: Session, edgeNode: string, name: string): Promise<unknown[][]> {
  const sql = `SELECT ${name} FROM root.mqtt.Plant.edge_node:${edgeNode}.device:press`;
  const rows = await (await session.execute(sql)).toArray();
  return rows.map(({ time, values }) => [Number(time), values[0]]);
}

function untilStored(session: Session, step: number): Promise<void> {
  return eventually(`step ${step} is stored`, async () => {
    const result = await session.execute(`SELECT ** FROM root.mqtt WHERE time = ${START_MS + step}`);
    const [row] = await result.toArray();
    return (row?.values.filter((value) => value !== null).length ?? 0) >= EDGE_NODES.length * METRICS.length;
  });
}

await fetchSparkplugKit();
const directory = mkdtempSync(join(tmpdir(), "ringtide-sparkplug-"));
atExit(() => rmSync(directory, { recursive: true, force: true }));
const cluster = await LocalCluster.start();
const addresses = cluster.nodes.slice(1).map(({ rpc }) => rpc);
const session = await connect({ addresses, user: "root", password: "root", ...NO_TIMEOUTS });
for (const statement of blockOf("mqtt.md", "sql").trim().split("\n")) await session.execute(statement);

const port = String(await freePort());
const bridge = blockOf("mqtt.md", "conf").replace("10.0.0.1:1883", cluster.nodes.map(({ mqtt }) => mqtt).join(" "));
const own = `user ${userInfo().username}\nlistener ${port} 127.0.0.1\nallow_anonymous true\nlog_type error\n`;
writeFileSync(join(directory, "mosquitto.conf"), `${own}${bridge}round_robin true\n${blockOf("sparkplug.md", "conf")}`);
const broker = start("mosquitto", ["-c", join(directory, "mosquitto.conf")]);
await eventually("the broker forwards", async () => {
  start("mosquitto_pub", ["-h", "127.0.0.1", "-p", port, "-t", "sensors/ready", "-m", "1"]);
  return (await (await session.execute("SHOW TIMESERIES root.**")).toArray()).length > 0;
});

const file = join(directory, "steps.json");
writeFileSync(file, JSON.stringify(steps));
const edges = [
  start(process.execPath, [join(import.meta.dirname, "edge.cjs"), port, file]),
  start(join(SPARKPLUG_KIT, "venv/bin/python"), [join(import.meta.dirname, "edge.py"), port, file]),
];
await untilStored(session, 50);
process.kill(cluster.nodes[0]?.pid as number, "SIGKILL");
console.log(`killed node 1 after ${(await pointsOf(session, "pypi", '"Motor/On"')).length} of ${STEPS} steps`);
await untilStored(session, STEPS - 1);
for (const edge of edges) edge.kill("SIGKILL");

for (const edgeNode of EDGE_NODES) {
  for (const [name, type, valueAt] of METRICS) {
    const stored = (step: number) => (type.includes("Int") ? BigInt(valueAt(step)) : valueAt(step));
    const expected = steps.map((_, step) => [START_MS + step, stored(step)]);
    deepStrictEqual(await pointsOf(session, edgeNode, `"${name}"`), expected);
  }
  const states = async () => (await pointsOf(session, edgeNode, "_available")).map(([, value]) => value);
  await eventually("the death is stored", async () => (await states()).at(-1) === false);
  console.log(
    `${edgeNode}: ${STEPS * METRICS.length} values, each once, with its type and time; available: ${await states()}`,
  );
}
await session.close();
broker.kill();
cluster.stop();
