import type { Row, Session } from "@ringtide/client";
import { amount } from "@ringtide/testkit/testing";
import type { Pace } from "./pace.ts";
import type { Client } from "./released-programs.ts";

const ROWS = 20;
/**
 * The pause between rounds and between reads. The short run pauses longer, to leave CPU time for the elections that it
 * waits for.
 */
const APART_MS = amount(100, 3);

/**
 * Writes and reads concurrently. Each round writes the next 20 rows (19 in one tablet, the last alone), a point with
 * the round number, and a row without a time. No other client writes to its devices, so every result can be checked.
 */
export class Load {
  readonly name: string;
  readonly refused: string[] = [];
  readonly wrong: string[] = [];
  /** Number of acknowledged rows. */
  rows = 0;
  rounds = 0;
  reads = 0;
  longestPauseMs = 0;
  readonly #client: Client;
  readonly #session: Session;
  readonly #pace: Pace;
  #sentRows = 0;
  #sentRounds = 0;
  #running = true;
  #done: Promise<unknown> = Promise.resolve();

  private constructor(name: string, client: Client, session: Session, pace: Pace) {
    this.name = name;
    this.#client = client;
    this.#session = session;
    this.#pace = pace;
  }

  static async start(name: string, client: Client, addresses: readonly string[], pace: Pace): Promise<Load> {
    const load = new Load(name, client, await client.connect({ addresses }), pace);
    await load.#round();
    load.#done = Promise.all([load.#repeat(() => load.#round()), load.#repeat(() => load.#read())]);
    return load;
  }

  async #repeat(turn: () => Promise<void>): Promise<void> {
    while (this.#running) await turn();
  }

  async #write(what: string, write: () => Promise<unknown>): Promise<void> {
    const begin = performance.now();
    await write().catch((error: unknown) => this.refused.push(`${what}: ${error}`));
    this.longestPauseMs = Math.max(this.longestPauseMs, performance.now() - begin);
  }

  async #round(): Promise<void> {
    const times = Array.from({ length: ROWS }, (_, i) => this.#sentRows + i + 1);
    const round = this.#sentRounds + 1;
    this.#sentRows += ROWS;
    this.#sentRounds = round;
    const { tabletFromArrays } = this.#client;
    for (const part of [times.slice(0, -1), times.slice(-1)]) {
      const columns = [{ name: "v", type: "DOUBLE" as const, values: part.map(valueOfRow) }];
      const tablet = tabletFromArrays({ device: `root.load.${this.name}`, times: part, columns });
      await this.#write("a tablet", () => this.#session.insert(tablet));
    }
    const last = `INSERT INTO root.load.${this.name}_last(time, v) VALUES (1, ${round})`;
    await this.#write(last, () => this.#session.execute(last));
    const now = `INSERT INTO root.load.${this.name}_now(v) VALUES (${round})`;
    await this.#write(now, () => this.#session.execute(now));
    this.rows += ROWS;
    this.rounds = round;
    await this.#pace.pause(APART_MS);
  }

  async #first(sql: string): Promise<readonly unknown[]> {
    const [row] = await strongRows(this.#session, sql);
    return row?.values.map(Number) ?? [];
  }

  async #read(): Promise<void> {
    const { rows, rounds, name } = this;
    try {
      const [count = 0, end = 0, last = 0] = await this.#first(
        `SELECT count(v), max_time(v), last_value(v) FROM root.load.${name}`,
      );
      // The result must be a prefix of the rows, without duplicates, that includes all rows acknowledged earlier.
      if (count !== end || last !== valueOfRow(Number(end)) || Number(count) < rows || Number(count) > this.#sentRows)
        this.wrong.push(`${name}: ${count} rows up to ${end} with ${last}, after ${rows} were acknowledged`);
      const [point = 0] = await this.#first(`SELECT v FROM root.load.${name}_last`);
      if (Number(point) < rounds || Number(point) > this.#sentRounds)
        this.wrong.push(`${name}_last: ${point}, after ${rounds} was acknowledged`);
      this.reads += 2;
    } catch (error) {
      this.refused.push(`a read: ${error}`);
    }
    await this.#pace.pause(APART_MS);
  }

  /** Stops sending requests. Used when a test has failed. */
  abandon(): void {
    this.#running = false;
  }

  /** Stops the load and checks every row. Differences are added to `wrong`. */
  async stop(): Promise<void> {
    this.#running = false;
    await this.#done;
    const all = async (device: string) =>
      (await this.#session.execute(`SELECT v FROM root.load.${device}`, { consistency: "strong" })).toArray();
    const rows = await all(this.name);
    if (rows.length !== this.rows) this.wrong.push(`${this.name}: ${rows.length} rows of ${this.rows}`);
    rows.forEach(({ time, values: [value] }, i) => {
      if (time !== i + 1 || value !== valueOfRow(i + 1))
        this.wrong.push(`${this.name}: row ${i + 1} is ${time}, ${value}`);
    });
    const numbers = (await all(`${this.name}_now`)).map(({ values: [value] }) => value);
    if (numbers.length !== this.rounds || new Set(numbers).size !== this.rounds)
      this.wrong.push(`${this.name}_now: ${numbers.length} rows of ${this.rounds}, ${new Set(numbers).size} different`);
    await this.#session.close();
  }
}

export async function strongRows(session: Session, sql: string): Promise<Row[]> {
  return (await session.execute(sql, { consistency: "strong" })).toArray();
}

const valueOfRow = (row: number): number => row * 3 + 0.5;
