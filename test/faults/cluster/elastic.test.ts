import { addNode, killNode, type LocalClusterState, removeNode, restartNode } from "@ringtide/cli";
import { connect, type Session, tabletFromArrays } from "@ringtide/client";
import { amount, eventually } from "@ringtide/testkit/testing";
import { type Value, valuesIn } from "@ringtide/tsfile";
import { afterAll, beforeAll, expect, it } from "vitest";
import { caughtUp, endTestCluster, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { pauseBriefly, Writer } from "../../support/writers.ts";

/** How many nodes join, and leave again. */
const JOINING = amount(1, 2);
const WRITERS = 6;
const STILL_DEVICES = 50;
const STILL_ROWS = 100;
/** The goal is 1 s. The limits are generous because test machines are shared. */
const PAUSE_BOUND_MS = 15_000;
const RESTART_PAUSE_BOUND_MS = 5000;

let state: LocalClusterState;
beforeAll(async () => {
  state = await startTestCluster();
});
afterAll(() => endTestCluster(state));

/** Writes rows that never change. Every query must see each of them exactly once. */
async function writeStill(session: Session): Promise<void> {
  const times = Array.from({ length: STILL_ROWS }, (_, i) => i);
  for (let i = 0; i < STILL_DEVICES; i++) {
    const columns = [{ name: "v", type: "DOUBLE", values: times }] as const;
    await session.insert(tabletFromArrays({ device: `root.still.d${i}`, times, columns }));
  }
}

async function numberOf(session: Session, sql: string, consistency: "strong" | "mid"): Promise<number> {
  const [row] = await (await session.execute(sql, { consistency })).toArray();
  return Number(row?.values[0] ?? 0);
}

/** Runs a query and its check in a loop. */
class Asker {
  answers = 0;
  longestMs = 0;
  #isRunning = true;
  readonly #done: Promise<void>;

  constructor(ask: () => Promise<void>) {
    this.#done = this.#run(ask);
    this.#done.catch(() => undefined); // `stop` rethrows the error
  }

  async #run(ask: () => Promise<void>): Promise<void> {
    while (this.#isRunning) {
      const sinceMs = performance.now();
      await ask();
      this.longestMs = Math.max(this.longestMs, performance.now() - sinceMs);
      this.answers++;
      await pauseBriefly();
    }
  }

  async stop(): Promise<void> {
    this.#isRunning = false;
    await this.#done;
  }
}

/** Starts two query loops. One counts the unchanging rows; the other expects all rows acknowledged before its query. */
function ask(session: Session, writer: Writer): readonly Asker[] {
  return [
    new Asker(async () => {
      const sql = "SELECT count(v) FROM root.still.* GROUP BY LEVEL = 1";
      expect(await numberOf(session, sql, "mid"), "rows of all devices").toBe(STILL_DEVICES * STILL_ROWS);
    }),
    new Asker(async () => {
      const { size } = writer.acknowledged;
      const found = await numberOf(session, `SELECT count(v) FROM ${writer.device}`, "strong");
      expect(found, `rows of ${writer.device}`).toBeGreaterThanOrEqual(size);
    }),
  ];
}

/** Reads a device's rows on one node, and returns them with the kind of replica that served them. */
async function rowsAt(address: string, device: string) {
  const session = await connect({ addresses: [address] });
  try {
    const result = await session.execute(`SELECT v FROM ${device}`, { consistency: "weak" });
    const rows: [number, Value | null | undefined][] = [];
    for await (const { columns, times } of result.batches()) {
      const values = columns[0] ? valuesIn(columns[0]) : [];
      times?.offsets.forEach((offset, i) => {
        rows.push([Number(times.base) + offset, values[i]]);
      });
    }
    return { rows, served: result.served };
  } finally {
    await session.close();
  }
}

it("keeps each row once and serves queries as nodes join, die, leave and restart", { timeout: 900_000 }, async () => {
  const { directory } = state;
  const addresses = rpcAddresses(state);
  const session = await connect({ addresses });
  await writeStill(session);
  await caughtUp(addresses);
  const writers = Array.from({ length: WRITERS }, (_, i) => new Writer(`root.elastic${i}.d`, addresses));
  for (const writer of writers) await writer.start();
  await eventually("rows are there", async () => writers.every(({ acknowledged }) => acknowledged.size > 0), {
    limitMs: 20_000,
  });
  const askers = ask(session, writers[0] as Writer);

  const pauses: string[] = [];
  const during = async (what: string, boundMs: number, work: () => Promise<LocalClusterState>) => {
    for (const writer of writers) writer.takePause();
    const sinceMs = performance.now();
    state = await work();
    const tookMs = performance.now() - sinceMs;
    const pauseMs = Math.max(...writers.map((writer) => writer.takePause()));
    pauses.push(`${what} ${Math.round(pauseMs)} (took ${Math.round(tookMs)})`);
    expect(pauseMs, `pause: ${what}`).toBeLessThan(boundMs);
  };
  for (let i = 0; i < JOINING; i++) await during("join", PAUSE_BOUND_MS, () => addNode(directory));
  await during("kill 3", PAUSE_BOUND_MS, () => killNode(directory, 3));
  await during("start 3", PAUSE_BOUND_MS, () => restartNode(directory, 3));
  for (let i = 1; i <= JOINING; i++) await during(`leave ${i}`, PAUSE_BOUND_MS, () => removeNode(directory, i));
  for (const { number } of state.nodes) {
    await during(`stop and start ${number}`, RESTART_PAUSE_BOUND_MS, () => restartNode(directory, number));
    await caughtUp(rpcAddresses(state));
  }

  for (const task of [...askers, ...writers]) await task.stop();
  await session.close();
  const rows = writers.reduce((sum, { acknowledged }) => sum + acknowledged.size, 0);
  console.log(`longest pause of a writer, ms: ${pauses.join(", ")}`);
  console.log(
    `${rows} rows; queries: ${askers.map((one) => `${one.answers}, longest ${Math.round(one.longestMs)} ms`)}`,
  );
  await caughtUp(rpcAddresses(state));
  for (const { device, acknowledged } of writers) {
    const expected = Array.from(acknowledged).sort(([a], [b]) => a - b);
    for (const address of rpcAddresses(state)) {
      const { rows, served } = await rowsAt(address, device);
      expect(served, `where ${address} read ${device}`).toBe("local");
      expect(rows, `${device} at ${address}`).toEqual(expected);
    }
  }
});
