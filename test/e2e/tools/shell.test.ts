import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, rmSync } from "node:fs";
import { connect, tabletFromArrays } from "@ringtide/client";
import { amount, checksSpeed, eventually, HANG_LIMIT_MS, letTimePass } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { PROJECT, Script, temporaryDirectory } from "../../support/scripts.ts";
import { LONG_ROWS, type Shared } from "./shell/shared.ts";
import { bash, statementCases } from "./shell/statement-cases.ts";
import { terminalCases } from "./shell/terminal-cases.ts";

/** The size of a large text result. At full length, it exceeds the memory that the shell may use. */
const TEXT_ROWS = amount(4500, 13_500);
const TEXT_COLUMNS = 20;
const TEXT = "x".repeat(1000);
const MEMORY_KIB = 250 * 1024;
const TEXTS = `SELECT ${new Array(TEXT_COLUMNS).fill("t").join(", ")} FROM root.long.texts`;

/* One cluster of three nodes for all cases. The last case kills two of the nodes. */
let shared: Shared;
/** The row counts of readers that pause longer than the query timeout. They wait while other cases run. */
let slowReads: Promise<PromiseSettledResult<number>[]>;

beforeAll(async () => {
  const cluster = await startTestCluster();
  const rpc = cluster.nodes[0]?.rpc ?? "";
  const session = await connect({ addresses: [rpc] });
  shared = { cluster, port: rpc.split(":")[1] ?? "", session, directory: temporaryDirectory() };
  await session.execute("INSERT INTO root.plant.hall(time, t, name) VALUES (1, 20.5, 'a'), (2, null, 'b, \"c\"')");
  for (let from = 0; from < LONG_ROWS; from += 100_000) {
    const times = Float64Array.from({ length: 100_000 }, (_, i) => from + i);
    const columns = [{ name: "s", type: "DOUBLE" as const, values: times.map(Math.sin) }];
    await session.insert(tabletFromArrays({ device: "root.long.sines", times, columns }));
  }
});

afterAll(async () => {
  await slowReads;
  await shared.session.close();
  await endTestCluster(shared.cluster);
  rmSync(shared.directory, { recursive: true });
});

async function readLate(address: string): Promise<number> {
  const reader = await connect({ addresses: [address] });
  // The node's own work must finish within this timeout; the reader's pause does not count.
  const timeoutMs = checksSpeed ? 10_000 : HANG_LIMIT_MS;
  const result = await reader.execute("SELECT s FROM root.long.sines", { timeoutMs });
  await letTimePass(12_000);
  let rows = 0;
  for await (const batch of result.batches()) rows += batch.rows;
  await reader.close();
  return rows;
}

/** Resolves when the process has used no CPU time for a second. */
async function resting(pid: number): Promise<void> {
  let used = "";
  let sinceMs = 0;
  await eventually("the shell waits for its reader", async () => {
    const now = readFileSync(`/proc/${pid}/stat`, "utf8").split(" ").slice(13, 15).join(" ");
    if (now !== used) sinceMs = performance.now();
    used = now;
    return performance.now() - sinceMs > 1000;
  });
}

statementCases(() => shared);

describe("a long result", () => {
  beforeAll(async () => {
    for (let from = 0; from < TEXT_ROWS; from += 1500) {
      const times = Array.from({ length: 1500 }, (_, i) => from + i);
      const columns = [{ name: "t", type: "TEXT" as const, values: times.map(() => TEXT) }];
      await shared.session.insert(tabletFromArrays({ device: "root.long.texts", times, columns }));
    }
  });

  it.runIf(process.platform === "linux")("waits in constant memory for a slow reader", async () => {
    const args = ["-p", shared.port, "--format", "csv", "-e", TEXTS];
    const child = spawn(`${PROJECT}/sbin/start-cli.sh`, args, { stdio: ["ignore", "pipe", "pipe"] });
    const closed = once(child, "close");
    let err = "";
    child.stderr.on("data", (piece: Buffer) => {
      err += piece.toString();
    });
    await resting(child.pid ?? 0);
    const peakKib = Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${child.pid}/status`, "utf8"))?.[1]);
    let bytes = 0;
    for await (const piece of child.stdout) bytes += (piece as Buffer).length;
    expect(await closed).toEqual([0, null]);
    expect(err).toBe("");
    expect(bytes).toBeGreaterThan(TEXT_ROWS * TEXT_COLUMNS * TEXT.length);
    if (!checksSpeed) return;
    expect(bytes).toBeGreaterThan(MEMORY_KIB * 1024);
    expect(peakKib).toBeLessThan(MEMORY_KIB);
  });

  it("exits quietly when its reader closes the pipe", async () => {
    const { code, out, err } = await bash(`set -o pipefail; SHELL -e '${TEXTS}' | head -c 1000`, shared);
    expect({ code, err, length: out.length }).toEqual({ code: 0, err: "", length: 1000 });
  });

  afterAll(() => {
    slowReads = Promise.allSettled(shared.cluster.nodes.map((node) => readLate(node.rpc)));
  });

  it("says how to give a query more time", async () => {
    const slow = "SELECT count(s) FROM root.long.sines GROUP BY ([0, 9000000), 1ms) OFFSET 8999999";
    const { code, err } = await bash(`SHELL --timeout 1 -e '${slow}'`, shared);
    expect(code).toBe(1);
    expect(err).toMatch(/^QUERY_TIMEOUT: .*; use --timeout MS to allow more time\n$/);
  });
});

terminalCases(() => shared);

it("a result is complete on every node, even if its reader pauses longer than the query timeout", async () => {
  const complete = { status: "fulfilled", value: LONG_ROWS };
  expect(await slowReads).toEqual([complete, complete, complete]);
});

it("an insert reports which nodes are missing while it waits for a majority", async () => {
  const [, second, third] = shared.cluster.nodes;
  for (const node of [second, third]) process.kill(node?.pid ?? 0, "SIGKILL");
  const args = ["-p", shared.port, "-e", "INSERT INTO root.alone(time, x) VALUES (1, 1)"];
  const waiting = new Script("start-cli.sh", args);
  onTestFinished(() => waiting.end());
  await eventually("the shell says why it waits", async () => waiting.err.endsWith("\n"));
  expect(waiting.err).toMatch(/^no majority for .*data\(\d,0\).*; still trying\n$/);
  for (const node of [second, third]) expect(waiting.err).toContain(`(${node?.rpc})`);
  expect(waiting.out).toBe("");
  waiting.child.kill("SIGINT");
  expect(await waiting.finished()).toMatchObject({ code: 130 });
});
