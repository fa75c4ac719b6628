import { readdirSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { destroyCluster, type LocalClusterState, type StartOptions, startCluster } from "@ringtide/cli";
import { connect, type Session, tabletFromArrays } from "@ringtide/client";
import { forEachConcurrently } from "@ringtide/common";
import { SERIES_NAMES, WORKLOAD, walksOf } from "./workload.ts";

const TABLETS_AT_ONCE = 16;
/** Compaction counts as finished when the list of files has not changed for this long. */
const QUIET_MS = 3000;
const WALKS = walksOf(0);
const WALK_ROWS = WORKLOAD.tabletsOfDevice0 * WORKLOAD.rows;
const started = new Set<string>();

/** Destroys all Plant clusters that are still running. */
export async function endPlants(): Promise<void> {
  for (const directory of started) await destroyCluster(directory);
}

/** A cluster with a factory-like workload: every device has ten series and gets new rows at the same rate. */
export class Plant {
  readonly state: LocalClusterState;
  readonly #session: Session;
  #rows = 0;

  private constructor(state: LocalClusterState, session: Session) {
    this.state = state;
    this.#session = session;
  }

  static async start(directory: string, options: Partial<StartOptions> = {}): Promise<Plant> {
    started.add(directory);
    const state = await startCluster({
      directory,
      nodes: 3,
      replicas: undefined,
      basePort: undefined,
      flags: {},
      ...options,
    });
    return new Plant(state, await connect({ addresses: state.nodes.map(({ rpc }) => rpc) }));
  }

  get addresses(): readonly string[] {
    return this.state.nodes.map(({ rpc }) => rpc);
  }

  /** Appends `rows` rows to each device. */
  async write(devices: number, rows: number): Promise<void> {
    for (const end = this.#rows + rows; this.#rows < end; ) {
      const count = Math.min(WORKLOAD.rows, end - this.#rows);
      const times = Float64Array.from(
        { length: count },
        (_, i) => WORKLOAD.startMs + (this.#rows + i) * WORKLOAD.stepMs,
      );
      await forEachConcurrently(Array.from({ length: devices }).keys(), TABLETS_AT_ONCE, async (device) => {
        const from = (this.#rows + device * 97) % (WALK_ROWS - count);
        const columns = WALKS.map((walk, i) => ({
          name: `${SERIES_NAMES[i]}`,
          type: "DOUBLE" as const,
          values: walk.subarray(from, from + count),
        }));
        await this.#session.insert(tabletFromArrays({ device: `root.plant.d${device}`, times, columns }));
      });
      this.#rows += count;
    }
  }

  async flush(): Promise<void> {
    await this.#session.execute("FLUSH");
  }

  /** Flushes, and waits until compaction has finished. */
  async rest(): Promise<void> {
    await this.flush();
    const names = () =>
      this.state.nodes
        .flatMap(({ dataDirectory }) => readdirSync(`${dataDirectory}/groups`, { recursive: true, encoding: "utf8" }))
        .join();
    for (let before = ""; names() !== before || before.includes(".tmp"); await sleep(QUIET_MS)) before = names();
  }

  async end(): Promise<void> {
    await this.#session.close();
    await destroyCluster(this.state.directory);
    started.delete(this.state.directory);
  }
}
