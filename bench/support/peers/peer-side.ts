import type { Walks } from "../load.ts";
import type { Case } from "../query-cases.ts";
import type { ServerProcesses } from "../server-processes.ts";
import { type LineOptions, type LinePass, linesOfPass } from "./lines.ts";
import type { Database, DatabasePeer } from "./peer.ts";
import type { Side } from "./side.ts";

/** The other database's side of the comparison. */
export class PeerSide implements Side {
  readonly pids: readonly number[];
  readonly database: Database;
  readonly #walks: Walks;
  readonly #options: Omit<LineOptions, "measurement" | "pass">;
  #pass = 0;
  #last: Omit<LinePass, "requests"> | undefined;

  private constructor(
    pids: readonly number[],
    database: Database,
    walks: Walks,
    options: Omit<LineOptions, "measurement" | "pass">,
  ) {
    this.pids = pids;
    this.database = database;
    this.#walks = walks;
    this.#options = options;
  }

  /** Starts the database and writes the query data. */
  static async start(
    peer: DatabasePeer,
    directory: string,
    processes: ServerProcesses,
    walks: Walks,
    share: number,
  ): Promise<PeerSide> {
    const database = await peer.start(directory, processes);
    const { tabletsPerRequest } = peer;
    await write(database, linesOfPass(walks, { measurement: "query", pass: 0, share: 1, tabletsPerRequest }));
    return new PeerSide(processes.pids, database, walks, { share, tabletsPerRequest });
  }

  nextPass() {
    const pass = linesOfPass(this.#walks, { ...this.#options, measurement: "ingest", pass: this.#pass++ });
    this.#last = { points: pass.points, range: pass.range };
    return async () => {
      await write(this.database, pass);
      return pass.points;
    };
  }

  untilReadable(): Promise<void> {
    return this.database.untilReadable();
  }

  untilInFiles(): Promise<void> {
    return this.database.untilInFiles();
  }

  async checkPoints(): Promise<void> {
    if (this.#last === undefined) return;
    const { points, range } = this.#last;
    const found = await this.database.countPoints("ingest", range);
    if (found !== points) throw new Error(`${points} points were acknowledged, but ${found} were found`);
  }

  async timeQuery(query: Case, repetition: number): Promise<number> {
    const question = query.at(repetition);
    const startedMs = performance.now();
    const batches = await this.database.ask(query.name, question);
    const elapsedMs = performance.now() - startedMs;
    question.check(batches());
    return elapsedMs;
  }
}

/** Sends a pass, with one request in flight per connection. */
async function write(database: Database, { requests }: LinePass): Promise<void> {
  await Promise.all(
    requests.map(async (ofConnection) => {
      for (const request of ofConnection) await database.write(request, "ms");
    }),
  );
}
