/** Compares a node's CPU time for Sparkplug B with that for the same readings as JSON over MQTT. */
import { join } from "node:path";
import { parseArgs } from "node:util";
import { type SentMetric, sparkplugPayload } from "@ringtide/testkit/testing";
import { cpuMsPerCall } from "../support/cpu-per-call.ts";
import { percentile, printColumns, short } from "../support/figures.ts";
import { countOf, onlyOf } from "../support/flags.ts";
import { printHeader } from "../support/header.ts";
import { type Message, Publisher } from "../support/protocols/publisher.ts";
import { countPointsIn, portOf } from "../support/ready-node.ts";
import { inRunDirectory } from "../support/run-directory.ts";
import { WatchedCluster } from "../support/watched-cluster.ts";

const FLEETS = [
  { name: "small", edgeNodes: 2, devices: 5 },
  { name: "large", edgeNodes: 1000, devices: 10 },
] as const;
type Fleet = (typeof FLEETS)[number];
const METRICS = Array.from({ length: 10 }, (_, i) => `sensor${i}`);
const MESSAGES_PER_CALL = 10_000;

const { values: flags } = parseArgs({
  options: {
    "cpu-ms": { type: "string", default: "500" },
    dir: { type: "string", default: ".bench" },
    only: { type: "string" },
    profile: { type: "string" },
    turns: { type: "string", default: "3" },
    units: { type: "boolean", default: false },
  },
});
const turns = countOf("turns", flags.turns);
const cpuMs = countOf("cpu-ms", flags["cpu-ms"]);
const UNIT = flags.units ? { properties: { engUnit: { text: "bar" } } } : {};

/** Makes the messages of a fleet in both formats, and counts their points. */
class Readings {
  points = 0;
  readonly #fleet: Fleet;
  readonly #seqs: number[] = [];
  #ms = Date.now() - 3_600_000;

  constructor(fleet: Fleet) {
    this.#fleet = fleet;
  }

  births(): readonly Message[] {
    const messages: Message[] = [];
    for (let edge = 0; edge < this.#fleet.edgeNodes; edge++) {
      messages.push(this.#sparkplug(`NBIRTH/e${edge}`, edge, []));
      for (let device = 0; device < this.#fleet.devices; device++) {
        const metrics = METRICS.map((name, i) => ({ name, alias: 10 * device + i, type: "Float", float: i, ...UNIT }));
        messages.push(this.#sparkplug(`DBIRTH/e${edge}/d${device}`, edge, metrics));
      }
    }
    // Each birth also has a point of availability.
    this.points += messages.length;
    return messages;
  }

  next(format: "JSON" | "Sparkplug"): readonly Message[] {
    const { edgeNodes, devices } = this.#fleet;
    return Array.from({ length: MESSAGES_PER_CALL }, (_, i) => {
      const edge = i % edgeNodes;
      const device = Math.floor(i / edgeNodes) % devices;
      if (i % (edgeNodes * devices) === 0) this.#ms++;
      const values = METRICS.map((_, metric) => ((this.#ms + 37 * metric + i) % 1000) / 10);
      if (format === "Sparkplug") {
        const metrics = values.map((float, metric) => ({ alias: 10 * device + metric, timestamp: this.#ms, float }));
        return this.#sparkplug(`DDATA/e${edge}/d${device}`, edge, metrics);
      }
      this.points += values.length;
      const fields = Object.fromEntries(METRICS.map((name, metric) => [name, values[metric]]));
      return { topic: `json/e${edge}/d${device}`, payload: JSON.stringify({ time: this.#ms, ...fields }) };
    });
  }

  #sparkplug(topic: string, edge: number, metrics: readonly SentMetric[]): Message {
    const seq = ((this.#seqs[edge] ?? -1) + 1) % 256;
    this.#seqs[edge] = seq;
    this.points += metrics.length;
    const payload = Buffer.from(sparkplugPayload({ timestamp: this.#ms, seq, metrics })).toString("latin1");
    return { topic: `spBv1.0/plant/${topic}`, payload };
  }
}

async function compare(cluster: WatchedCluster, fleet: Fleet): Promise<void> {
  const readings = new Readings(fleet);
  let mqtt = await Publisher.connect(portOf(cluster, "mqtt"));
  const cpuMsOf = (leastMs: number, next: () => readonly Message[]) =>
    cpuMsPerCall(cluster.pids, leastMs, () => mqtt.publish(next()));
  let birthMs = 0;
  const sendBirths = async (): Promise<void> => {
    birthMs = await cpuMsOf(0, () => readings.births());
  };
  await (flags.profile === undefined
    ? sendBirths()
    : cluster.profile(flags.profile, `${fleet.name}-births`, sendBirths));
  const firstJsonMs = await cpuMsOf(0, () => readings.next("JSON"));
  const nsPerPoint = { JSON: [] as number[], Sparkplug: [] as number[] };
  // The first turn warms up.
  for (let turn = -1; turn < turns; turn++)
    for (const format of turn % 2 === 0 ? (["JSON", "Sparkplug"] as const) : (["Sparkplug", "JSON"] as const)) {
      const ms = await cpuMsOf(cpuMs, () => readings.next(format));
      if (turn >= 0) nsPerPoint[format].push((1e6 * ms) / (MESSAGES_PER_CALL * METRICS.length));
    }
  if (flags.profile !== undefined)
    await cluster.profile(flags.profile, fleet.name, () => cpuMsOf(2 * cpuMs, () => readings.next("Sparkplug")));
  const ratios = nsPerPoint.Sparkplug.map((ns, turn) => ns / (nsPerPoint.JSON[turn] as number));
  console.log(
    `\n${fleet.name}: ${fleet.edgeNodes} edge nodes with ${fleet.devices} devices of ${METRICS.length} metrics`,
  );
  printColumns([
    ["JSON, CPU ns per point", short(percentile(nsPerPoint.JSON, 0.5))],
    ["Sparkplug, CPU ns per point", short(percentile(nsPerPoint.Sparkplug, 0.5))],
    ["ratio in each turn", ratios.map((ratio) => short(ratio)).join(" ")],
    ["all births, CPU ms", short(birthMs)],
    [`the first ${MESSAGES_PER_CALL} messages of JSON, CPU ms`, short(firstJsonMs)],
  ]);
  mqtt.close();
  mqtt = await Publisher.connect(portOf(cluster, "mqtt"));
  const reconnectMs = await cpuMsOf(0, () => readings.next("Sparkplug"));
  mqtt.close();
  console.log(`${MESSAGES_PER_CALL} messages after a reconnect, which reads the births: ${short(reconnectMs)} CPU ms`);
  const found = await countPointsIn(cluster, "mqtt");
  if (found !== readings.points) throw new Error(`${readings.points} points were sent, but ${found} are stored`);
}

printHeader();
for (const fleet of onlyOf(FLEETS, flags.only)) {
  let cluster: WatchedCluster | undefined;
  const run = async (scratch: string) => {
    cluster = new WatchedCluster({ directory: join(scratch, "ringtide"), scratch, nodes: 1, project: undefined });
    await cluster.start();
    await compare(cluster, fleet);
  };
  await inRunDirectory(flags.dir, run, () => cluster?.stop());
}
