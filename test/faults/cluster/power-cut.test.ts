/** All nodes lose power, and return with each other's addresses, wrong clocks, and the backlog of their senders. */
import { connect, type DoctorReport, operate, parseAddress } from "@ringtide/client";
import { eventually, HANG_LIMIT_MS, letTimePass } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { type NodeProcess, placeNode } from "../../robustness/support/node-process.ts";
import { connectPinned } from "../../robustness/support/pinned-session.ts";
import { caughtUp, NO_TIMEOUTS } from "../../support/cluster.ts";
import { nodesOn } from "../../support/nodes.ts";
import { wallClockOptions } from "../../support/wall-clock.ts";
import { merged } from "../../upgrade/support/merged.ts";

const SENDERS = 600;
const BATCH_ROWS = 500;
/** The batches of each sender per power cut. */
const BACKLOG = 4;
const SENDER_TIMEOUT_MS = 5000;
const HOUR_MS = 3_600_000;
const FIRST_ROW_MS = Date.now() - HOUR_MS;
const IN_TEN_YEARS = Date.now() + 3653 * 24 * HOUR_MS;
const IN_1970 = 20_000;

/** Line protocol senders with a fixed address each. They retry a batch until it is acknowledged, and never after that. */
class Senders {
  acknowledged = 0;
  /** The batches that each sender has been given. */
  batches = 0;
  readonly retries: Record<string, number> = {};
  readonly stop = new AbortController();
  readonly #addresses: readonly string[];

  constructor(addresses: readonly string[]) {
    this.#addresses = addresses;
  }

  /** Resolves with the errors of the senders that gave up. */
  async send(batches: number): Promise<unknown[]> {
    const first = this.batches;
    this.batches += batches;
    const outcomes = await Promise.allSettled(
      Array.from({ length: SENDERS }, async (_, sender) => {
        for (let batch = first; batch < first + batches; batch++) await this.#deliver(sender, batch);
      }),
    );
    return outcomes.flatMap((outcome) => (outcome.status === "rejected" ? [outcome.reason] : []));
  }

  async #deliver(sender: number, batch: number): Promise<void> {
    const url = `http://${this.#addresses[sender % this.#addresses.length]}/write?db=plant&precision=ms`;
    const rows = Array.from({ length: BATCH_ROWS }, (_, i) => batch * BATCH_ROWS + i);
    const body = rows.map((row) => `meter,id=${sender} v=${row} ${FIRST_ROW_MS + row}`).join("\n");
    const deadlineMs = performance.now() + HANG_LIMIT_MS;
    while (!this.stop.signal.aborted && performance.now() < deadlineMs) {
      const outcome = await fetch(url, { method: "POST", body, signal: AbortSignal.timeout(SENDER_TIMEOUT_MS) })
        .then(async (response) => `${response.status} ${await response.text()}`)
        .catch((error: Error) => (error.name === "TimeoutError" ? "timeout" : "disconnected"));
      const [reason = ""] = outcome.split(" ");
      if (reason === "204") {
        this.acknowledged++;
        return;
      }
      if (!["503", "timeout", "disconnected"].includes(reason)) throw new Error(`a sender drops its batch: ${outcome}`);
      this.retries[reason] = (this.retries[reason] ?? 0) + 1;
      await letTimePass(1000 + sender);
    }
    throw new Error(`batch ${batch} of sender ${sender} was never acknowledged`);
  }
}

/** Starts each node at the first address of the node that is `rotation` places after it. */
async function boot(nodes: readonly NodeProcess[], rotation: number, clocksMs: readonly number[] = []): Promise<void> {
  for (const [i, node] of nodes.entries()) {
    const { host, ports } = (nodes[(i + rotation) % nodes.length] as NodeProcess).spec;
    node.startWith({
      settings: placeNode(node.spec.directory, host, ports, { http_port: String(ports.rpc + 1) }).flags,
      environment: { NODE_OPTIONS: wallClockOptions(clocksMs[i] ?? Date.now()) },
    });
  }
  await Promise.all(nodes.map((node) => node.prints("ready: clients on")));
}

async function expectRowsOnEachReplica(addresses: readonly string[], rows: number): Promise<void> {
  await caughtUp(addresses);
  const sql = "SELECT count(v), sum(v) FROM root.plant.meter.* ALIGN BY DEVICE";
  for (const address of addresses) {
    const session = await connectPinned(address, HANG_LIMIT_MS);
    const devices = await (await session.execute(sql, { consistency: "weak" })).toArray();
    await session.close();
    expect(devices.map(({ values }) => values.slice(1).map(Number))).toEqual(
      Array.from({ length: SENDERS }, () => [rows, (rows * (rows - 1)) / 2]),
    );
  }
}

it("nothing acknowledged is lost when all nodes return with rotated addresses, wrong clocks and a backlog", async () => {
  const { nodes, directory } = await nodesOn(["127.0.0.1", "127.0.0.1", "127.0.0.1"]);
  const addresses = nodes.map(({ rpc }) => rpc);
  const cutPower = () => Promise.all(nodes.map((node) => node.kill()));
  const problems = async (): Promise<string[]> => {
    const report = await operate<DoctorReport>(parseAddress(nodes[0].rpc), { do: "doctor" });
    return report.problems.map(({ problem }) => problem);
  };
  await boot(nodes, 0);
  const session = await connect({ addresses, ...NO_TIMEOUTS });
  onTestFinished(() => session.close());
  const run = async (sql: string) => (await (await session.execute(sql)).toArray()).map(({ values }) => values);
  await run(`INSERT INTO root.plant.mistake(time, v) VALUES (${FIRST_ROW_MS}, 1.5)`);
  await run("SET TTL TO root.plant 30d");
  await run("DELETE FROM root.plant.mistake.v");
  const senders = new Senders(nodes.map(({ http }) => http));
  onTestFinished(() => senders.stop.abort());
  expect(await senders.send(1)).toEqual([]);
  await run("FLUSH");

  for (const [rotation, clocksMs] of [
    [1, [IN_TEN_YEARS, IN_TEN_YEARS, IN_TEN_YEARS]],
    [2, [IN_1970, IN_1970, IN_TEN_YEARS]],
  ] as const) {
    const before = senders.acknowledged;
    const sending = senders.send(BACKLOG);
    await eventually("writes are in progress", () => senders.acknowledged > before + 50);
    await cutPower();
    expect(SENDERS * senders.batches - senders.acknowledged, "the backlog").toBeGreaterThan(SENDERS);
    await boot(nodes, rotation, clocksMs);
    expect(await sending).toEqual([]);
    await expect.poll(problems).toContain("time-untrusted");
    // A compaction drops the points that count as expired.
    await run("FLUSH");
    await run("FULL MERGE");
    await merged(directory);
    await expectRowsOnEachReplica(addresses, senders.batches * BATCH_ROWS);
  }

  await cutPower();
  await boot(nodes, 2);
  await expectRowsOnEachReplica(addresses, senders.batches * BATCH_ROWS);
  const deletion = (await run("SHOW DELETIONS")).find((row) => row.join().includes("root.plant.mistake"));
  await run(`UNDO DELETION ${deletion?.[0]}`);
  expect(await run("SELECT v FROM root.plant.mistake")).toEqual([[1.5]]);
  await expect.poll(problems).toEqual([]);
  console.log(
    `all ${senders.acknowledged * BATCH_ROWS} acknowledged points are on each replica; retries:`,
    senders.retries,
  );
});
