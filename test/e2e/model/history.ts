import { Dice } from "@ringtide/testkit/sql-model/dice";
import { send, sendWithRetries } from "../http/support.ts";
import type { Result } from "../influxql/support.ts";
import { type CopyKind, CopyModel, type ExportKind } from "./copy-model.ts";
import { type Cluster, Database } from "./database.ts";
import { type Deletion, Model, type Point, pointKey } from "./model.ts";

/** Counts steps that had an effect, and compared points. */
export class Coverage extends Map<string, number> {
  add(name: string, count = 1): void {
    this.set(name, (this.get(name) ?? 0) + count);
  }
}

export interface Undoable {
  readonly deletion: Deletion;
  /** As in the statement's note, such as `17 TO 19`. */
  readonly numbers: string;
}

/** One seed: its database, its models, and the statements that it has run. */
export class History {
  readonly seed: number;
  readonly dice: Dice;
  readonly database: Database;
  readonly coverage: Coverage;
  readonly model = new Model();
  readonly exportKind: ExportKind;
  /** Each begins with the first run of its program. */
  readonly copies = new Map<CopyKind, CopyModel>();
  /** The series for which CREATE TIMESERIES has run. */
  readonly declared = new Set<string>();
  readonly log: string[] = [];
  undoable: Undoable[] = [];
  /** Deletions that the next UNDO must name again, because the last one said that later deletions still apply. */
  unfinished: Undoable[] = [];
  failure: string | undefined;
  /** The failure follows an UNDO that said that it had to guess. The history ends there, but the test passes. */
  isFailureReported = false;

  constructor(seed: number, source: Cluster, coverage: Coverage) {
    this.seed = seed;
    this.dice = new Dice(seed);
    this.exportKind = seed % 2 === 0 ? "export" : "archive";
    // Each export selects its databases by their prefix. No name is a prefix of another one.
    this.database = new Database(source, `${this.exportKind}${seed}db`);
    this.coverage = coverage;
  }

  /** Returns the model of a copy whose program has just run. */
  updatedCopy(kind: CopyKind): CopyModel {
    const copy = this.copies.get(kind) ?? new CopyModel(kind, this.model);
    this.copies.set(kind, copy);
    copy.receive(this.model.stored);
    return copy;
  }

  /** Returns the statement's notes. */
  async sql(statement: string): Promise<string> {
    this.log.push(`SQL       ${statement}`);
    const result = await this.database.session.execute(statement);
    await result.toArray();
    return this.#logNotes(result.notes.join("; "));
  }

  /** Returns the statement's notes. */
  async influxql(q: string): Promise<string> {
    this.log.push(`InfluxQL  ${q}`);
    const query = new URLSearchParams({ db: this.database.name, q });
    const { status, headers, text } = await send(`${this.database.influx.url}/query?${query}`, "");
    if (status !== 200 || text.includes('"error"')) throw new Error(text);
    const { messages }: Result = JSON.parse(text).results[0];
    return this.#logNotes(messages?.map((message) => message.text).join("; ") ?? headers.get("Ringtide-Notes") ?? "");
  }

  /** Without a policy, the lines go to the default one. */
  async writeLines(lines: readonly string[], policy: string | undefined): Promise<void> {
    this.log.push(`lines     rp=${policy ?? ""}: ${lines.join(" | ")}`);
    const url = `${this.database.influx.url}/write?db=${this.database.name}&rp=${policy ?? ""}`;
    const { status, text } = await sendWithRetries(url, lines.join("\n"));
    if (status !== 204) throw new Error(text);
  }

  #logNotes(notes: string): string {
    if (notes !== "") this.log.push(`            -- ${notes}`);
    return notes;
  }

  /** Throws unless `reader` has found each expected point once, and no other. */
  compare(reader: string, found: readonly Point[], expected: readonly Point[], optional?: ReadonlySet<string>): void {
    const foundByKey = Map.groupBy(found, pointKey);
    const expectedByKey = Map.groupBy(expected, pointKey);
    const differences: string[] = [];
    for (const key of new Set([...foundByKey.keys(), ...expectedByKey.keys()])) {
      const [is, should] = [foundByKey, expectedByKey].map((points) => valuesOf(points.get(key)));
      if (optional?.has(key) && !foundByKey.has(key)) this.coverage.add("deleted points that a copy was free to keep");
      else if (is !== should) differences.push(`${key} is ${is}, but should be ${should}`);
    }
    if (differences.length > 0) throw new Error(`${reader}: ${differences.sort().join("\n  ")}`);
    this.coverage.add(`points in ${reader}`, found.length);
  }
}

function valuesOf(points: readonly Point[] | undefined): string {
  return points?.map(({ value }) => value).join(" and ") ?? "absent";
}
