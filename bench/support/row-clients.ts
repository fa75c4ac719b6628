import { connect, type Session, tabletFromArrays } from "@ringtide/client";
import { countPoints } from "./count.ts";
import { rotated } from "./load.ts";
import type { PutTarget } from "./puts.ts";
import type { Target } from "./target.ts";
import { SERIES_NAMES } from "./workload.ts";

/** Clients within one application share a session, and so one stream per node. */
const CLIENTS_A_SESSION = 64;

const COLUMNS = SERIES_NAMES.map((name, i) => ({ name, type: "DOUBLE" as const, values: [20 + i / 100] }));

/** Clients that write rows of ten values. Each writes to its own device and has one row in flight. */
export class RowClients implements PutTarget {
  readonly pids: readonly number[];
  readonly #group: string;
  readonly #sessions: readonly Session[];
  readonly #free: number[];
  #time = 0;
  #counted = 0;

  private constructor(pids: readonly number[], group: string, sessions: readonly Session[], clients: number) {
    this.pids = pids;
    this.#group = group;
    this.#sessions = sessions;
    this.#free = Array.from({ length: clients }, (_, i) => i);
  }

  static async open({ addresses, nodes }: Pick<Target, "addresses" | "nodes">, clients: number): Promise<RowClients> {
    const sessions = await Promise.all(
      Array.from({ length: Math.ceil(clients / CLIENTS_A_SESSION) }, (_, i) =>
        connect({ addresses: rotated(addresses, i) }),
      ),
    );
    const pids = nodes.map(({ pid }) => pid);
    return new RowClients(pids, `root.single_${clients}`, sessions, clients);
  }

  async put(): Promise<void> {
    const client = this.#free.pop() as number; // there is one client per write in flight
    const device = `${this.#group}.c${client}`;
    const rows = { device, times: [this.#time++], columns: COLUMNS };
    await this.#sessions[client % this.#sessions.length]?.insert(tabletFromArrays(rows));
    this.#free.push(client);
  }

  async putsSince(): Promise<number> {
    const [session] = this.#sessions;
    if (session === undefined) throw new Error("there is no client");
    const before = this.#counted;
    this.#counted = (await countPoints(session, this.#group)) / COLUMNS.length;
    return this.#counted - before;
  }

  async close(): Promise<void> {
    await Promise.all(this.#sessions.map((session) => session.close()));
  }
}
