import type { Session } from "@ringtide/client";
import { type Clock, RingtideError, randomId, sleep } from "@ringtide/common";
import { SeededRandom } from "../../random/seeded-random.ts";
import { Violation } from "../checks/violation.ts";
import type { SimClient, SimCluster } from "../sim-cluster.ts";
import type { SimNode } from "../sim-node.ts";

const RETRY_PAUSE_MS = 50;
/** The oldest row is in a data file, so that each read needs the disks. */
const READ = "SELECT v FROM root.plant.* LIMIT 1";

/** One call with all its retries. `endMs` is undefined until it has succeeded. */
export interface Call {
  readonly startMs: number;
  endMs: number | undefined;
}

interface CallerOptions {
  readonly name: string;
  /** The node at which the caller stays, as HTTP and MQTT senders do. Undefined for the client library. */
  readonly node: SimNode | undefined;
  readonly clock: Clock;
  readonly nowMs: () => number;
  readonly attempt: () => Promise<unknown>;
}

/** Makes one kind of call, one at a time, and retries it until it succeeds. */
export class Caller {
  readonly name: string;
  readonly node: SimNode | undefined;
  readonly calls: Call[] = [];
  lastError: RingtideError | undefined;
  readonly #options: CallerOptions;

  constructor(options: CallerOptions) {
    this.name = options.name;
    this.node = options.node;
    this.#options = options;
  }

  /** How long the current call has been without success, or 0 if there is none. */
  get waitingMs(): number {
    const last = this.calls.at(-1);
    return last === undefined || last.endMs !== undefined ? 0 : this.#options.nowMs() - last.startMs;
  }

  /** Starts a call, unless the previous one is still running. */
  start(): void {
    if (this.waitingMs > 0) return;
    const call: Call = { startMs: this.#options.nowMs(), endMs: undefined };
    this.calls.push(call);
    // A timer, because the process may be paused or gone. An unexpected error fails the seed as an unhandled one.
    this.#options.clock.setTimer(0, () => void this.#run(call));
  }

  async #run(call: Call): Promise<void> {
    const { attempt, clock, nowMs } = this.#options;
    while (call.endMs === undefined) {
      try {
        await attempt();
        call.endMs = nowMs();
      } catch (error) {
        if (!(error instanceof RingtideError)) throw error;
        this.lastError = error;
        await sleep(clock, RETRY_PAUSE_MS);
      }
    }
  }
}

/** How a caller reaches the cluster. */
interface Endpoint {
  readonly eventDevice: string;
  insert(time: number): Promise<unknown>;
  execute(sql: string): Promise<unknown>;
}

/** Writers and readers at every node and in the client library, and what the cluster has told them. */
export class Callers {
  readonly all: Caller[] = [];
  /** If not 0, each event also has an incompressible text of this length, so that it needs large packets. */
  eventTextBytes = 0;
  readonly #cluster: SimCluster;
  /** One device of each data group. */
  readonly #devices: readonly string[];
  readonly #acknowledgedTimes: number[] = [];
  readonly #events = new Map<number, "acknowledged" | "rejected" | "unknown">();
  #lastTime = 0;

  constructor(cluster: SimCluster, devices: readonly string[]) {
    this.#cluster = cluster;
    this.#devices = devices;
  }

  /** `eventDevice` gets rows without a timestamp. If such a write takes effect twice, it leaves two rows. */
  addLibrary({ session, process }: SimClient, eventDevice: string): void {
    const columns = [{ name: "v", type: "DOUBLE", values: [1] }] as const;
    this.#add(process.owner.name, undefined, process.clock, () => ({
      eventDevice,
      insert: (time) => session.insert(this.#devices.map((device) => ({ device, times: [time], columns }))),
      execute: async (sql) => (await session.execute(sql, { consistency: "strong" })).toArray(),
    }));
  }

  /** Adds callers that use the node's sessions directly, as its listeners for HTTP and MQTT do. */
  addPinned(node: SimNode, eventDevice: string): void {
    const sessions = node.node?.sessions;
    const { process } = node.machine;
    if (sessions === undefined || process === undefined) throw new Error(`${node.name} is not running`);
    const { principal } = sessions.ownSession();
    const values = [{ kind: "integer", value: 1n }] as const;
    this.#add(node.name, node, process.clock, () => {
      const session = sessions.requestSession({ session: randomId(process.random), principal, zone: "UTC" });
      return {
        eventDevice,
        insert: (time) => {
          const rows = this.#devices.map((device) => ({ device, time: BigInt(time), measurements: ["v"], values }));
          return sessions.insertRows(session, rows);
        },
        execute: async (sql) => {
          const numbering = session.nextRequest();
          const { signal } = new AbortController();
          const request = { sql, statementId: numbering.sequence, numbering, timeoutMs: 0, signal };
          const result = await sessions.execute(session, { ...request, consistency: "strong" });
          if (result.kind === "rows") await Array.fromAsync(result.rows.batches);
        },
      };
    });
  }

  #add(place: string, node: SimNode | undefined, clock: Clock, open: () => Endpoint): void {
    const kinds = {
      "batch writer": (endpoint: Endpoint) => this.#writeBatch(endpoint),
      "event writer": (endpoint: Endpoint) => this.#writeEvent(endpoint),
      reader: (endpoint: Endpoint) => endpoint.execute(READ),
    };
    const nowMs = () => this.#cluster.world.nowMs;
    for (const [kind, call] of Object.entries(kinds)) {
      const endpoint = open();
      this.all.push(new Caller({ name: `the ${kind} at ${place}`, node, clock, nowMs, attempt: () => call(endpoint) }));
    }
  }

  async #writeBatch(endpoint: Endpoint): Promise<void> {
    const time = ++this.#lastTime;
    await endpoint.insert(time);
    this.#acknowledgedTimes.push(time);
  }

  async #writeEvent(endpoint: Endpoint): Promise<void> {
    const event = this.#events.size + 1;
    this.#events.set(event, "unknown");
    const random = new SeededRandom(event);
    const text = Array.from({ length: this.eventTextBytes }, () => random.below(36).toString(36)).join("");
    const row = text === "" ? `(event) VALUES (${event})` : `(event, note) VALUES (${event}, '${text}')`;
    try {
      await endpoint.execute(`INSERT INTO ${endpoint.eventDevice}${row}`);
      this.#events.set(event, "acknowledged");
    } catch (error) {
      if (error instanceof RingtideError && error.spec.outcomeKnown) this.#events.set(event, "rejected");
      throw error;
    }
  }

  /** Compares the stored rows with the responses that the writers got. */
  async checkRows(session: Session): Promise<void> {
    const read = async (sql: string) => (await session.execute(sql, { consistency: "strong" })).toArray();
    const times = [...this.#acknowledgedTimes];
    const events = [...this.#events];
    const batches = await read("SELECT v FROM root.plant.*");
    const complete = new Set(batches.filter(({ values }) => !values.includes(null)).map(({ time }) => Number(time)));
    const lost = times.find((time) => !complete.has(time));
    if (lost !== undefined) throw new Violation("no acknowledged row is lost", `the batch of time ${lost} lacks rows`);
    const stored = (await read("SELECT event FROM root.plant.*")).flatMap(({ values }) => values);
    const copies = Map.groupBy(stored, Number);
    for (const [event, outcome] of events) {
      const count = copies.get(event)?.length ?? 0;
      if (count > (outcome === "rejected" ? 0 : 1) || (outcome === "acknowledged" && count === 0))
        throw new Violation("a request takes effect once", `event ${event} is ${outcome}, and has ${count} rows`);
    }
  }
}
