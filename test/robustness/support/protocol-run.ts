import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect } from "@ringtide/client";
import { SeededRandom } from "@ringtide/testkit";
import { eventually, HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { NO_TIMEOUTS } from "../../support/cluster.ts";
import { pause } from "./load.ts";
import type { NodeProcess } from "./node-process.ts";
import type { ProtocolCluster } from "./protocol-cluster.ts";
import { BridgeSender, FIELDS, LineSender, type Sender } from "./protocol-senders.ts";

export interface ProtocolRunOptions {
  /** The run lasts longer if its faults need more time. */
  readonly runMs: number;
  /** The rate of each of the four senders. */
  readonly rowsPerSecond: number;
  readonly seed: number;
  /** Receives a line for each fault, with the evidence that it happened. */
  readonly note: (text: string) => void;
}

export interface ProtocolRunResult {
  readonly seconds: number;
  readonly kills: number;
  readonly splitGroups: number;
  readonly line: Totals & { readonly statuses: Readonly<Record<string, number>>; readonly timeouts: number };
  readonly mqtt: Totals;
  /** The number of correct points that each node returned. */
  readonly foundPoints: readonly number[];
  readonly problems: readonly string[];
}

interface Totals {
  readonly acknowledgedPoints: number;
  readonly droppedPoints: number;
  readonly networkErrors: number;
  readonly slowestMs: number;
}

/** Shares of the run. In five minutes, the disks are full for longer than a node keeps an MQTT connection waiting. */
const QUIET = 1 / 30;
const DOWN = 1 / 60;
const FULL = 2 / 15;
const JOIN_AT = 0.25;
const FULL_AT = 0.55;
/** The longest wait between the start of a request and the kill of its node: about as long as a write takes. */
const REQUEST_MS = 10;
/** A status report involves every node, so it is not polled faster. */
const STATUS_MS = 500;

/** Writes line protocol and MQTT while nodes are killed, a node joins and disks are full. Then reads everything. */
export async function protocolRun(nodes: ProtocolCluster, options: ProtocolRunOptions): Promise<ProtocolRunResult> {
  const run = new Run(nodes, options);
  const sending = Promise.all(run.senders.map((sender) => sender.run()));
  try {
    await Promise.race([run.injectFaults(), sending]);
    for (const sender of run.senders) sender.finish();
    await eventually("the senders have sent all rows", async () => run.senders.every(({ isDone }) => isDone));
  } finally {
    for (const sender of run.senders) sender.abort();
  }
  await sending;
  return run.verify();
}

class Run {
  readonly senders: readonly Sender[];
  readonly #lines: readonly [LineSender, LineSender];
  readonly #bridges: readonly [BridgeSender, BridgeSender];
  readonly #nodes: ProtocolCluster;
  readonly #options: ProtocolRunOptions;
  readonly #random: SeededRandom;
  readonly #sinceMs = performance.now();
  readonly #problems: string[] = [];
  #rounds = 0;
  #kills = 0;
  #splitGroups = 0;

  constructor(nodes: ProtocolCluster, options: ProtocolRunOptions) {
    const { rowsPerSecond: rate, seed } = options;
    this.#nodes = nodes;
    this.#options = options;
    this.#random = new SeededRandom(seed);
    this.#lines = [new LineSender(nodes, 0, rate), new LineSender(nodes, 1, rate)];
    this.#bridges = [new BridgeSender(nodes, 2, rate, 4), new BridgeSender(nodes, 3, rate, 5)];
    this.senders = [...this.#lines, ...this.#bridges];
  }

  get #elapsedMs(): number {
    return performance.now() - this.#sinceMs;
  }

  #note(text: string): void {
    this.#options.note(`${(this.#elapsedMs / 1000).toFixed(0).padStart(4)} s  ${text}`);
  }

  async injectFaults(): Promise<void> {
    await this.#recover();
    await this.#kill();
    await this.#killUntil(JOIN_AT);
    await this.#addNode();
    await this.#killUntil(FULL_AT);
    await this.#fillDisks();
    await this.#killUntil(1);
  }

  /** Lets the cluster work undisturbed for a while. */
  async #recover(): Promise<void> {
    await this.#catchUp();
    await pause(QUIET * this.#options.runMs);
  }

  /** Waits until each sender has sent its backlog. */
  async #catchUp(): Promise<void> {
    const marks = this.senders.map(({ rows }) => rows);
    await eventually("the senders catch up", async () =>
      this.senders.every(({ settledRows }, i) => settledRows > (marks[i] ?? 0)),
    );
  }

  async #killUntil(share: number): Promise<void> {
    while (this.#elapsedMs < share * this.#options.runMs) await this.#kill();
  }

  /** Kills a node that has an MQTT connection, during an HTTP request. Every third round kills a second node too. */
  async #kill(): Promise<void> {
    const withSecond = this.#rounds++ % 3 === 0;
    const { cluster } = this.#nodes;
    const node = this.#random.pick(this.#bridges).node ?? this.#random.pick(cluster.nodes);
    const victims = withSecond ? [node, this.#random.pick(cluster.nodes.filter((other) => other !== node))] : [node];
    const before = sum(this.senders, ({ networkErrors }) => networkErrors);
    await once(this.#lines[0].requests, String(node.number), { signal: AbortSignal.timeout(HANG_LIMIT_MS) });
    await pause(this.#random.below(REQUEST_MS));
    await Promise.all(victims.map((victim) => this.#sigkill(victim)));
    await pause(DOWN * this.#options.runMs);
    await this.#nodes.start(victims);
    const cut = sum(this.senders, ({ networkErrors }) => networkErrors) - before;
    this.#note(
      `killed node ${victims.map(({ number }) => number).join(" and ")}; requests and connections cut: ${cut}`,
    );
    await this.#recover();
  }

  async #sigkill(node: NodeProcess): Promise<void> {
    const { isRunning } = node;
    await node.kill();
    if (isRunning && (await node.ended).signal === "SIGKILL") this.#kills++;
    else this.#problems.push(`node ${node.number} ended by itself:\n${node.logTail()}`);
  }

  async #addNode(): Promise<void> {
    const { cluster } = this.#nodes;
    const before = (await cluster.status()).groups.length;
    const { number } = await this.#nodes.add();
    await eventually("groups have split, and the new node has a replica", async () => {
      const groups = cluster.nodes.flatMap(({ logFile }) =>
        readFileSync(logFile, "utf8")
          .split("\n")
          .filter((line) => line.includes('"message":"a group has split"'))
          .map((line) => (JSON.parse(line) as { group: string }).group),
      );
      this.#splitGroups = new Set(groups).size;
      await pause(STATUS_MS);
      if (this.#splitGroups === 0) return false;
      return (await cluster.status()).groups.some(
        ({ group, replicas }) => group !== "meta" && replicas.some(({ node, serves }) => node === number && serves),
      );
    });
    const after = (await cluster.status()).groups.length;
    this.#note(`added node ${number}; ${this.#splitGroups} groups have split, and ${before} groups became ${after}`);
    await this.#recover();
  }

  /** All disks but one are full, so every group lacks a majority with space. */
  async #fillDisks(): Promise<void> {
    const { cluster } = this.#nodes;
    const spared = this.#random.pick(cluster.nodes);
    const full = cluster.nodes.filter((node) => node !== spared);
    const refusals = () => sum(this.#lines, ({ statuses }) => statuses[503] ?? 0);
    const before = refusals();
    await Promise.all(full.map((node) => node.order({ full: true })));
    const sinceMs = performance.now();
    const marks = new Map(this.senders.map((sender) => [sender, sender.rows]));
    await pause(FULL * this.#options.runMs);
    await eventually("the disks are reported as full, and both protocols are held up", async () => {
      const isHeldUp = refusals() > before && this.#bridges.every((one) => one.publishedRows > one.settledRows);
      return isHeldUp && (await cluster.status()).nodes.filter(({ diskLevel }) => diskLevel).length >= full.length;
    });
    const taken = sum(this.senders, (sender) => Math.max(0, sender.settledRows - (marks.get(sender) ?? 0)));
    if (taken > 0) this.#problems.push(`${taken} new rows were acknowledged or dropped while the disks were full`);
    const seconds = ((performance.now() - sinceMs) / 1000).toFixed(0);
    const waiting = sum(this.#bridges, (one) => one.publishedRows - one.settledRows);
    this.#note(
      `${full.length} disks were full for ${seconds} s; responses with 503: ${refusals() - before}, unacknowledged messages: ${waiting}, new rows acknowledged: ${taken}`,
    );
    await Promise.all(full.map((node) => node.order({})));
    const freedMs = performance.now();
    await this.#catchUp();
    this.#note(`the senders caught up ${((performance.now() - freedMs) / 1000).toFixed(0)} s after there was space`);
    await this.#recover();
  }

  async verify(): Promise<ProtocolRunResult> {
    const { cluster } = this.#nodes;
    const seconds = Math.round(this.#elapsedMs / 1000);
    const problems = [...this.#problems, ...this.senders.flatMap((sender) => [...sender.problems])];
    await cluster.ready();
    await cluster.caughtUp();
    const foundPoints: number[] = [];
    for (const node of cluster.nodes) foundPoints.push(await checkPoints(node, this.senders, problems));
    const mqtt = totalsOf(this.#bridges);
    if (mqtt.networkErrors === 0) problems.push("no fault has ended an MQTT connection");
    const statuses: Record<string, number> = {};
    for (const [status, count] of this.#lines.flatMap((sender) => Object.entries(sender.statuses)))
      statuses[status] = (statuses[status] ?? 0) + count;
    const line = { ...totalsOf(this.#lines), statuses, timeouts: sum(this.#lines, ({ timeouts }) => timeouts) };
    return { seconds, kills: this.#kills, splitGroups: this.#splitGroups, line, mqtt, foundPoints, problems };
  }
}

function sum<T>(items: readonly T[], amountOf: (item: T) => number): number {
  return items.reduce((total, item) => total + amountOf(item), 0);
}

function totalsOf(senders: readonly Sender[]): Totals {
  return {
    acknowledgedPoints: FIELDS.length * sum(senders, ({ settledRows, droppedRows }) => settledRows - droppedRows),
    droppedPoints: FIELDS.length * sum(senders, ({ droppedRows }) => droppedRows),
    networkErrors: sum(senders, ({ networkErrors }) => networkErrors),
    slowestMs: Math.round(Math.max(...senders.map(({ slowestMs }) => slowestMs))),
  };
}

/** Compares all series and points with what was sent. A node reads its own replica if it has one. */
async function checkPoints(node: NodeProcess, senders: readonly Sender[], problems: string[]): Promise<number> {
  const devices = new Map<string, Map<number, readonly unknown[]>>();
  for (const sender of senders)
    for (let index = 0; index < sender.rows; index++) {
      const row = sender.rowAt(index);
      const path = sender.pathOf(row.device);
      const values = FIELDS.map((field) => row[field]);
      devices.set(path, (devices.get(path) ?? new Map()).set(row.time, values));
    }
  const session = await connect({ addresses: [node.rpc], ...NO_TIMEOUTS });
  try {
    const series = await (await session.execute("SHOW TIMESERIES root.**")).toArray();
    if (series.length !== devices.size * FIELDS.length)
      problems.push(`node ${node.number} has ${series.length} series instead of ${devices.size * FIELDS.length}`);
    let found = 0;
    for (const [path, missing] of devices) {
      let unexpected = 0;
      const result = await session.execute(`SELECT ${FIELDS.join(", ")} FROM ${path}`, { consistency: "weak" });
      for await (const { time, values } of result) {
        const isRight = missing.get(Number(time))?.every((value, i) => value === values[i]) === true;
        if (isRight && missing.delete(Number(time))) found += FIELDS.length;
        else unexpected++;
      }
      if (missing.size + unexpected > 0)
        problems.push(`${path} on node ${node.number}: ${missing.size} rows missing, ${unexpected} wrong or repeated`);
    }
    return found;
  } finally {
    await session.close();
  }
}
