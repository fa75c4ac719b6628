/**
 * Compares a node's CPU time and event loop pauses for line protocol, MQTT, REST and /sql with those for the same
 * batches from the client library. Also measures whether a node's memory depends on the size of a line protocol body.
 */
import { join } from "node:path";
import { parseArgs } from "node:util";
import { cpuMsPerCall } from "../support/cpu-per-call.ts";
import { mediansOf, percentile, printColumns, short } from "../support/figures.ts";
import { countOf, onlyOf } from "../support/flags.ts";
import { FIELDS } from "../support/fleet/data.ts";
import { printHeader } from "../support/header.ts";
import type { HttpClient } from "../support/peers/http.ts";
import { settle } from "../support/peers/side.ts";
import { Batches, DATABASE, type Shape } from "../support/protocols/batches.ts";
import { Publisher } from "../support/protocols/publisher.ts";
import { bodyOf, type Sender, sendersOf, WRITE_PATH } from "../support/protocols/senders.ts";
import { countPointsIn, portOf, startWithHttp } from "../support/ready-node.ts";
import { inRunDirectory } from "../support/run-directory.ts";
import { peakRssMb } from "../support/usage.ts";
import { WatchedCluster } from "../support/watched-cluster.ts";

const SHAPES: readonly Shape[] = [
  { name: "devices", devices: 1000, rows: 1 },
  { name: "rows", devices: 1, rows: 10_000 },
  { name: "single", devices: 1, rows: 1 },
];
/** A body of the memory test consists of batches of this shape. */
const MEMORY: Shape = { name: "memory", devices: 10, rows: 1000 };
const BATCHES_PER_SMALL_BODY = 10;

const { values: flags } = parseArgs({
  options: {
    "cpu-ms": { type: "string", default: "300" },
    dir: { type: "string", default: ".bench" },
    json: { type: "boolean", default: false },
    only: { type: "string" },
    profile: { type: "string" },
    project: { type: "string" },
    senders: { type: "string" },
    turns: { type: "string", default: "3" },
  },
});
const turns = countOf("turns", flags.turns);
const cpuMs = countOf("cpu-ms", flags["cpu-ms"]);

interface Node {
  readonly cluster: WatchedCluster;
  readonly http: HttpClient;
  readonly batches: Batches;
}

interface Round {
  readonly cpuNsPerPoint: number;
  readonly pauseMs: number;
}

/** The medians, by shape and sender. */
const results: Record<string, object> = {};

/** Runs `work` on a new node, and then checks that the node has every point. */
function onNewNode<T>(work: (node: Node) => Promise<T>): Promise<T> {
  let cluster: WatchedCluster | undefined;
  let http: HttpClient | undefined;
  const run = async (scratch: string) => {
    cluster = new WatchedCluster({ directory: join(scratch, "ringtide"), scratch, nodes: 1, project: flags.project });
    http = await startWithHttp(cluster);
    const batches = new Batches();
    const result = await work({ cluster, http, batches });
    const found = await countPointsIn(cluster, DATABASE);
    if (found !== batches.points) throw new Error(`${batches.points} points were sent, but ${found} are stored`);
    return result;
  };
  return inRunDirectory(flags.dir, run, () => {
    http?.close();
    return cluster?.stop();
  });
}

async function compare({ cluster, batches }: Node, shape: Shape, senders: readonly Sender[]): Promise<void> {
  const repeat = (sender: Sender, leastMs: number) =>
    cpuMsPerCall(cluster.pids, leastMs, () => sender.send(batches.next(shape)));
  const runs = senders.map((sender) => ({ sender, rounds: [] as Round[] }));
  for (const sender of senders) {
    await sender.send(batches.next(shape)); // creates the series
    await repeat(sender, 2 * cpuMs);
  }
  for (let turn = 0; turn < turns; turn++) {
    await settle(cluster);
    for (const { sender, rounds } of turn % 2 === 0 ? runs : runs.toReversed()) {
      let cpuNsPerPoint = 0;
      const [pause] = await cluster.watch("pauses", async () => {
        cpuNsPerPoint = (1e6 * (await repeat(sender, cpuMs))) / (shape.devices * shape.rows * FIELDS.length);
      });
      rounds.push({ cpuNsPerPoint, pauseMs: pause?.cpuMs ?? Number.NaN });
    }
  }
  results[shape.name] = Object.fromEntries(runs.map(({ sender, rounds }) => [sender.name, mediansOf(rounds)]));
  const baseline = runs[0]?.rounds ?? [];
  const cellsOf = (rounds: readonly Round[], key: keyof Round) => {
    const values = rounds.map((round) => round[key]);
    const ratios = values.map((value, turn) => value / (baseline[turn] as Round)[key]);
    const range = `${short(Math.min(...ratios))} to ${short(Math.max(...ratios))}`;
    return [short(percentile(values, 0.5)), `${short(percentile(ratios, 0.5))}x (${range})`];
  };
  console.log(`\n${shape.name}: each batch has ${shape.devices} device(s) with ${shape.rows} row(s)`);
  printColumns([
    ["", "CPU ns per point", "ratio", "longest pause, CPU ms", "ratio"],
    ...runs.map(({ sender, rounds }) => [
      sender.name,
      ...cellsOf(rounds, "cpuNsPerPoint"),
      ...cellsOf(rounds, "pauseMs"),
    ]),
  ]);
  if (flags.profile === undefined) return;
  for (const sender of senders)
    await cluster.profile(flags.profile, `${shape.name}-${sender.name}`, () => repeat(sender, 3 * cpuMs));
}

async function runShape(node: Node, shape: Shape): Promise<void> {
  const mqtt = await Publisher.connect(portOf(node.cluster, "mqtt"));
  try {
    const [library, ...others] = sendersOf(node.cluster.session, node.http, mqtt);
    const chosen = onlyOf(others, flags.senders).filter((sender) => shape.devices === 1 || !sender.isForOneDevice);
    await compare(node, shape, [library, ...chosen]);
  } finally {
    mqtt.close();
  }
}

/** Ten small bodies have the same points as the large one, which separates the cost of a body from that of its data. */
async function runMemory(): Promise<void> {
  const rows = [["line protocol", "peak memory, MiB"]];
  for (const { bodies, size } of [
    { bodies: 1, size: 1 },
    { bodies: 10, size: 1 },
    { bodies: 1, size: 10 },
  ])
    await onNewNode(async ({ cluster, http, batches }) => {
      let bytes = 0;
      for (let i = 0; i < bodies; i++) {
        const parts = Array.from({ length: size * BATCHES_PER_SMALL_BODY }, () => bodyOf(batches.next(MEMORY)));
        const body = Buffer.concat(parts);
        await http.call("POST", WRITE_PATH, body);
        bytes = body.length;
      }
      rows.push([`${bodies} x ${short(bytes / 1e6)} MB`, String(Math.max(...cluster.pids.map(peakRssMb)))]);
    });
  console.log();
  printColumns(rows);
}

const parts = onlyOf([...SHAPES, MEMORY], flags.only);
const header = printHeader();
console.log(
  `medians of ${turns} round(s); a ratio is relative to the client library in the same round, with its range`,
);
for (const part of parts) await (part === MEMORY ? runMemory() : onNewNode((node) => runShape(node, part)));
if (flags.json) console.log(JSON.stringify({ ...header, ...results }));
