import { isDeepStrictEqual } from "node:util";
import type { Session, Tablet } from "@ringtide/client";
import { amount } from "@ringtide/testkit/testing";
import { strongRows } from "./load.ts";
import type { Pace } from "./pace.ts";
import type { Client } from "./released-programs.ts";

/** In path order. Every third device has no series `w`. */
const DEVICES = Array.from({ length: 90 }, (_, number) => ({ number, path: `root.fleet.d${number}` })).sort((a, b) =>
  a.path < b.path ? -1 : 1,
);
const TIMES = [1, 2, 3];
const APART_MS = amount(400, 10);

const v = (number: number, time: number): number => 10 * number + time + 0.5;
const w = (number: number, time: number): number | null => (number % 3 === 0 ? null : -v(number, time));
const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0);

const ROWS = DEVICES.flatMap(({ number, path }) => TIMES.map((time) => [time, path, v(number, time), w(number, time)]));

/** Statements and their rows. */
const QUERIES: readonly (readonly [sql: string, rows: readonly (readonly unknown[])[]])[] = [
  ["SELECT v, w FROM root.fleet.* ALIGN BY DEVICE", ROWS],
  ["SELECT v, w FROM root.fleet.* WHERE v > 802 ALIGN BY DEVICE", ROWS.filter(([, , value]) => Number(value) > 802)],
  [
    "SELECT v FROM root.fleet.* ORDER BY TIME DESC LIMIT 100 OFFSET 4 ALIGN BY DEVICE",
    DEVICES.flatMap(({ number, path }) => TIMES.toReversed().map((time) => [time, path, v(number, time)])).slice(
      4,
      104,
    ),
  ],
  [
    "SELECT max_value(v) FROM root.fleet.* GROUP BY ([0, 4), 2ms) ALIGN BY DEVICE",
    DEVICES.flatMap(({ number, path }) => [0, 2].map((start) => [start, path, v(number, start + 1)])),
  ],
  [
    "SELECT sum(v) FROM root.fleet.* GROUP BY ([1, 4), 1ms), LEVEL = 1",
    TIMES.map((time) => [time, sum(DEVICES.map(({ number }) => v(number, time)))]),
  ],
  ["SELECT LAST v FROM root.fleet.*", DEVICES.map(({ number, path }) => [3, `${path}.v`, v(number, 3), "DOUBLE"])],
];

/** Many devices with a few rows each, and queries over all of them, from each client library. */
export class Fleet {
  /** Failed queries and wrong results. */
  readonly failures: string[] = [];
  answers = 0;
  readonly #clients: Readonly<Record<string, Client>>;
  readonly #pace: Pace;
  #running = true;
  #done: Promise<unknown> = Promise.resolve();

  constructor(clients: Readonly<Record<string, Client>>, pace: Pace) {
    this.#pace = pace;
    this.#clients = clients;
  }

  /** Writes the rows, the last of them after a flush. Then queries them until `stop`, also while nodes are replaced. */
  async start(writer: Client, addresses: readonly string[]): Promise<void> {
    const session = await writer.connect({ addresses });
    for (const time of TIMES) {
      if (time === TIMES.at(-1)) await session.execute("FLUSH");
      await session.insert(DEVICES.map(({ number, path }) => rowOf(writer, path, number, time)));
    }
    await session.close();
    const loops = Object.entries(this.#clients).map(([name, client]) => this.#keepAsking(name, client, addresses));
    this.#done = Promise.all(loops);
  }

  /** Runs every query at every node, with each client library. */
  async askEverywhere(addresses: readonly string[]): Promise<void> {
    for (const [name, client] of Object.entries(this.#clients))
      for (const [at, address] of addresses.entries()) {
        const session = await client.connect({ addresses: [address] });
        await Promise.all(QUERIES.map((query) => this.#ask(`${name} at node ${at + 1}`, session, query)));
        await session.close();
      }
  }

  /** Stops sending queries. Used when a test has failed. */
  abandon(): void {
    this.#running = false;
  }

  async stop(): Promise<void> {
    this.#running = false;
    await this.#done;
  }

  async #keepAsking(name: string, client: Client, addresses: readonly string[]): Promise<void> {
    const session = await client.connect({ addresses });
    for (let turn = 0; this.#running; turn++) {
      await this.#ask(name, session, QUERIES[turn % QUERIES.length] as (typeof QUERIES)[number]);
      await this.#pace.pause(APART_MS);
    }
    await session.close();
  }

  async #ask(who: string, session: Session, [sql, expected]: (typeof QUERIES)[number]): Promise<void> {
    try {
      const rows = (await strongRows(session, sql)).map(({ time, values }) => [time, ...values].map(plain));
      if (!isDeepStrictEqual(rows, expected)) this.failures.push(`${who}: ${sql}: ${JSON.stringify(rows)}`);
      this.answers++;
    } catch (error) {
      this.failures.push(`${who}: ${sql}: ${error}`);
    }
  }
}

function rowOf({ tabletFromArrays }: Client, device: string, number: number, time: number): Tablet {
  const cells = Object.entries({ v: v(number, time), w: w(number, time) }).filter(([, value]) => value !== null);
  const columns = cells.map(([name, value]) => ({ name, type: "DOUBLE" as const, values: [value] }));
  return tabletFromArrays({ device, times: [time], columns });
}

/** SELECT LAST returns numbers as text. */
function plain(cell: unknown): unknown {
  return cell === null || Number.isNaN(Number(cell)) ? cell : Number(cell);
}
