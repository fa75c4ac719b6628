import { connect, parseAddress } from "@ringtide/client";
import { amount, eventually } from "@ringtide/testkit/testing";
import { expect } from "vitest";
import type { NodeProcess } from "../../robustness/support/node-process.ts";
import { NO_TIMEOUTS } from "../../support/cluster.ts";
import { Publisher } from "../../support/mqtt-publisher.ts";
import { strongRows } from "./load.ts";
import type { Pace } from "./pace.ts";

const START_MS = 1_700_000_000_000;
const APART_MS = amount(200, 20);
/** Each round writes one row to this many devices, and replaces the oldest of them with a new one. */
const DEVICES = 12;
/** A device gains a field every this many rounds. */
const ROUNDS_PER_FIELD = 3;
const FIELDS = ["load", "count", "state", "up"];
/** How `fetch` fails while a node restarts. */
const NODE_IS_DOWN = ["ECONNREFUSED", "ECONNRESET", "EPIPE", "UND_ERR_SOCKET"];

type Value = number | string | boolean;

interface SensorRow {
  readonly device: number;
  readonly time: number;
  readonly fields: readonly (readonly [string, Value])[];
}

/** The model. The values identify their round and device, so a row that lands in another device is noticed. */
function rowsOfRound(round: number): SensorRow[] {
  return Array.from({ length: DEVICES }, (_, age) => {
    const device = round + DEVICES - 1 - age;
    const id = round * DEVICES + age;
    const values = [id + 0.25, id, `größe ${id}`, id % 5 === 0].slice(0, 1 + Math.floor(age / ROUNDS_PER_FIELD));
    return { device, time: START_MS + round, fields: values.map((value, i) => [FIELDS[i] as string, value] as const) };
  });
}

/**
 * A round consists of its rows and a marker, which has the round as its value and no timestamp. Storing a row twice
 * changes nothing, but storing a marker twice can make two points.
 */
interface Protocol {
  readonly name: string;
  readonly devicePath: (device: number | "*") => string;
  readonly markerPath: string;
  /** Returns true if the node has acknowledged the whole round, and false if the sender must repeat it. */
  send(node: NodeProcess, round: number): Promise<boolean>;
  close?(): void;
}

class LineProtocol implements Protocol {
  readonly name = "line protocol";
  readonly devicePath = (device: number | "*") => `root.sensors.fleet.${device === "*" ? "*" : `n:${device}`}`;
  readonly markerPath = "root.sensors.marker";

  async send({ http }: NodeProcess, round: number): Promise<boolean> {
    const lines = rowsOfRound(round).map(({ device, time, fields }) => {
      const texts = fields.map(([name, value]) => `${name}=${JSON.stringify(value)}${name === "count" ? "i" : ""}`);
      return `fleet,n=${device} ${texts.join()} ${time}`;
    });
    const body = [...lines, `marker round=${round}`].join("\n");
    try {
      const response = await fetch(`http://${http}/write?db=sensors&precision=ms`, { method: "POST", body });
      const text = await response.text();
      if (response.status !== 204 && response.status !== 503) throw new Error(`${response.status} ${text}`);
      return response.status === 204;
    } catch (error) {
      const code = (error as { cause?: { code?: string } }).cause?.code;
      if (code === undefined || !NODE_IS_DOWN.includes(code)) throw error;
      return false;
    }
  }
}

/** Keeps one connection to each node, and publishes a message with QoS 1 for each row. */
class Mqtt implements Protocol {
  readonly name = "MQTT";
  readonly devicePath = (device: number | "*") => `root.mqtt.fleet.${device === "*" ? "*" : `d${device}`}`;
  readonly markerPath = "root.mqtt.marker";
  readonly #publishers = new Map<NodeProcess, Publisher>();
  /** By message id. */
  readonly #reasonCodes = new Map<number, number>();
  #lastId = 0;

  async send(node: NodeProcess, round: number): Promise<boolean> {
    const publisher = this.#publisherAt(node);
    if (!(await publisher.accepted)) return false;
    const messages = rowsOfRound(round).map(({ device, time, fields }) => ({
      topic: `fleet/d${device}`,
      payload: JSON.stringify({ time, ...Object.fromEntries(fields) }),
    }));
    messages.push({ topic: "marker/round", payload: `${round}` });
    this.#reasonCodes.clear();
    for (const { topic, payload } of messages) {
      this.#lastId = (this.#lastId % 0xffff) + 1;
      publisher.publish(topic, payload, this.#lastId);
    }
    const isAcknowledged = () => this.#reasonCodes.size === messages.length;
    await eventually("the node acknowledges or disconnects", () => isAcknowledged() || publisher.isClosed);
    expect([...this.#reasonCodes.values()].filter((code) => code >= 0x80)).toEqual([]);
    return isAcknowledged();
  }

  #publisherAt(node: NodeProcess): Publisher {
    const open = this.#publishers.get(node);
    if (open !== undefined && !open.isClosed) return open;
    const publisher = new Publisher(parseAddress(node.mqtt), {
      clientId: "sensors",
      protocolVersion: 5,
      acknowledged: (id, reasonCode) => this.#reasonCodes.set(id, reasonCode),
    });
    this.#publishers.set(node, publisher);
    return publisher;
  }

  close(): void {
    for (const publisher of this.#publishers.values()) publisher.close();
  }
}

/**
 * A fleet in which new devices and fields keep appearing. It sends its rounds to the nodes in turn, and repeats a round
 * at the next node until one acknowledges it.
 */
export class Sensors {
  readonly failures: string[] = [];
  readonly #protocol: Protocol;
  readonly #nodes: readonly NodeProcess[];
  /** How often each acknowledged round was sent. */
  readonly #attempts: number[] = [];
  readonly #done: Promise<void>;
  #running = true;
  #turn = 0;
  #round: Promise<void> = Promise.resolve();
  #pause: Promise<void> | undefined;

  /** Starts one fleet for line protocol and one for MQTT. Nodes that are added to `nodes` later get rounds too. */
  static start(nodes: readonly NodeProcess[], pace: Pace): Sensors[] {
    return [new LineProtocol(), new Mqtt()].map((protocol) => new Sensors(protocol, nodes, pace));
  }

  private constructor(protocol: Protocol, nodes: readonly NodeProcess[], pace: Pace) {
    this.#protocol = protocol;
    this.#nodes = nodes;
    this.#done = this.#write(pace)
      .catch((error: unknown) => void this.failures.push(`${protocol.name}, round ${this.#attempts.length}: ${error}`))
      .finally(() => protocol.close?.());
  }

  get summary(): string {
    const repeated = this.#attempts.filter((attempts) => attempts > 1).length;
    return `${this.#protocol.name}: ${this.#attempts.length} rounds, ${repeated} of them repeated`;
  }

  async #write(pace: Pace): Promise<void> {
    while (this.#running) {
      if (this.#pause !== undefined) await this.#pause;
      this.#pause = undefined;
      let attempts = 0;
      let isAcknowledged = false;
      this.#round = eventually("a node acknowledges the round", async () => {
        attempts++;
        const node = this.#nodes[this.#turn++ % this.#nodes.length] as NodeProcess;
        isAcknowledged = await this.#protocol.send(node, this.#attempts.length);
        return isAcknowledged || !this.#running;
      });
      await this.#round;
      if (isAcknowledged) this.#attempts.push(attempts);
      await pace.pause(APART_MS);
    }
  }

  /** Waits for the current round, and starts no other before `resumed` resolves. */
  pauseUntil(resumed: Promise<void>): Promise<void> {
    this.#pause = resumed;
    return this.#round;
  }

  /** Waits until as many more rounds are acknowledged as there are nodes. */
  async progress(): Promise<void> {
    const rounds = this.#attempts.length + this.#nodes.length;
    const what = `${this.#protocol.name} writes more rounds`;
    await eventually(what, () => this.#attempts.length >= rounds || this.failures.length > 0);
    expect(this.failures).toEqual([]);
  }

  /** Compares the rounds that are acknowledged so far with the model. */
  async expectAllAt(address: string): Promise<void> {
    const { name, devicePath, markerPath } = this.#protocol;
    const attempts = [...this.#attempts];
    expect(attempts.length, name).toBeGreaterThan(DEVICES);
    const session = await connect({ addresses: [address], ...NO_TIMEOUTS });
    try {
      const until = START_MS + attempts.length;
      const sql = `SELECT ${FIELDS.join()} FROM ${devicePath("*")} WHERE time < ${until} ALIGN BY DEVICE`;
      const stored = (await strongRows(session, sql)).map(({ time, values }) => [time, ...values].join());
      const written = attempts
        .flatMap((_, round) => rowsOfRound(round))
        .map(({ device, time, fields }) => [time, devicePath(device), ...FIELDS.map((_, i) => fields[i]?.[1])].join());
      expect(stored.sort(), `the rows of ${name} at ${address}`).toEqual(written.sort());

      const markers = await strongRows(session, `SELECT round FROM ${markerPath}`);
      const byRound = Map.groupBy(markers, ({ values }) => values[0]);
      const lostOrDoubled = attempts
        .map((sent, round) => ({ round, sent, stored: byRound.get(round)?.length ?? 0 }))
        .filter((marker) => marker.stored === 0 || marker.stored > marker.sent);
      expect(lostOrDoubled, `the markers of ${name} at ${address}`).toEqual([]);
    } finally {
      await session.close();
    }
  }

  /** Stops sending requests. Used when a test has failed. */
  abandon(): void {
    this.#running = false;
  }

  async stop(): Promise<void> {
    this.#running = false;
    await this.#done;
  }
}
