import { type Session, tabletFromArrays } from "@ringtide/client";
import { type Clock, type ErrorCode, RingtideError, sleep } from "@ringtide/common";
import type { SeededRandom } from "../../random/seeded-random.ts";
import { Violation } from "../checks/violation.ts";
import type { Coverage } from "../coverage.ts";
import {
  AGED,
  CHANGING,
  type Database,
  type DeletionStatement,
  drawDeletion,
  drawDeletionByValue,
  drawTimes,
  keysOf,
  MEASUREMENTS,
  readPoints,
  TEMPLATED,
  TIMES,
} from "./statements.ts";
import { type Deletion, type Expected, type Points, requirePoints, UndoModel } from "./undo-model.ts";

interface UndoingClientOptions {
  /** One for each node. */
  readonly sessions: readonly Session[];
  readonly clock: Clock;
  readonly random: SeededRandom;
  readonly coverage: Coverage;
  readonly say: (line: string) => void;
  /** Without faults, no UNDO may fail, and no retry distorts its counts. */
  readonly hasFaults: boolean;
  /** True if the faults may destroy every copy of deleted or expired points. */
  readonly mayLoseTrash: boolean;
}

/** A deletion whose note offers an UNDO. */
interface Undoable {
  readonly deletion: Deletion;
  readonly database: Database;
  /** What it removed, if no other statement ran beside it. */
  readonly removed: Expected | undefined;
  /** An earlier attempt may have given up on the meta group, and deleted without a number. */
  readonly wasSlow: boolean;
}

export const WRITE_TIMEOUT_MS = 10_000;
/** Concurrent statements start within this time, which is about that of an UNDO. */
const RACE_MS = 300;
/** Without faults, all nodes know of a new database or template after this time. */
const META_LAG_MS = 200;
const COUNTS = ["restored", "superseded", "covered"];
const NOTHING_MATCHED: readonly ErrorCode[] = ["PATH_NOT_FOUND", "STORAGE_GROUP_NOT_FOUND", "TEMPLATE_NOT_SET"];

/** Writes, deletes and undoes in rounds, and compares all points with the model after each round. */
export class UndoingClient {
  readonly #options: UndoingClientOptions;
  readonly #model = new UndoModel([...CHANGING, AGED].flatMap(({ devices }) => keysOf(devices)));
  readonly #undoable: Undoable[] = [];
  readonly #dropped = new Set<Database>();
  #database: Database;
  #points: Points = new Map();
  #values = 0;
  #copies = 0;

  constructor(options: UndoingClientOptions) {
    this.#options = options;
    this.#database = options.random.pick(CHANGING);
  }

  /** The result of the last read. */
  get points(): Points {
    return this.#points;
  }

  get #session(): Session {
    return this.#options.random.pick(this.#options.sessions);
  }

  async prepare(): Promise<void> {
    const session = this.#session;
    for (const { path } of [...CHANGING, AGED]) await session.execute(`CREATE DATABASE ${path}`);
    await session.execute("CREATE DEVICE TEMPLATE t (a DOUBLE, b DOUBLE)");
    await session.execute(`SET DEVICE TEMPLATE t TO ${TEMPLATED.path}`);
    await sleep(this.#options.clock, META_LAG_MS);
    const devices = [...CHANGING, AGED].flatMap((database) => database.devices);
    await Promise.all(devices.map((device) => this.#write(device, MEASUREMENTS, TIMES)));
    if (!this.#options.mayLoseTrash) await this.#delete(AGED, drawDeletion(this.#options.random, AGED), false);
    await this.compare();
  }

  async round(): Promise<void> {
    const { random } = this.#options;
    if (random.chance(0.12)) this.#database = random.pick(CHANGING);
    const database = this.#database;
    const kind = random.unit();
    if (kind < 0.45) {
      if (random.chance(0.7) && (await this.#ensureDatabase()))
        await Promise.all(database.devices.map((device) => this.#writeSome(device)));
      const byValue = random.chance(0.35) ? drawDeletionByValue(random, database, this.#model.expected()) : undefined;
      if (byValue !== undefined) await this.#delete(database, byValue, true);
      await this.#delete(database, drawDeletion(random, database), true);
      if (random.chance(0.3) && (await this.#ensureDatabase())) await this.#writeSome(random.pick(database.devices));
    } else if (kind < 0.55) await this.#execute(random.pick(["FLUSH", "FLUSH", "FULL MERGE"]));
    else if (kind < 0.65) return this.#undoInto();
    else if (kind < 0.8) return this.#undoAlone();
    else await this.#race();
    await this.compare();
  }

  /** Deletes two versions of the same points and undoes both deletions, which random rounds rarely do. */
  async deleteTwice(how: { readonly flushes: boolean; readonly beforeSecond: () => void }): Promise<void> {
    const database = this.#database;
    const statement = drawDeletion(this.#options.random, database);
    const earlier = this.#undoable.length;
    for (const isSecond of [false, true]) {
      if (isSecond && how.flushes) await this.#execute("FLUSH");
      if (!(await this.#ensureDatabase())) return;
      await Promise.all(database.devices.map((device) => this.#write(device, MEASUREMENTS, TIMES)));
      if (isSecond) how.beforeSecond();
      await this.#delete(database, statement, true);
    }
    await this.#undo(this.#undoable.slice(earlier).map(({ deletion }) => deletion));
    await this.compare();
  }

  /** Undoes all that is left. The cluster must have recovered. */
  async finish(): Promise<void> {
    const { mayLoseTrash } = this.#options;
    const states = await this.#readStates(this.#session);
    const kept = this.#undoable.filter(({ wasSlow }) => !wasSlow).map(({ deletion }) => deletion);
    for (const { number } of kept) {
      const state = states.get(number);
      if (state === undefined) throw new Violation("deletions stay listed for undo_hours", `${number} is not listed`);
      if (!mayLoseTrash && state !== "available" && state !== "undone")
        throw new Violation("a listed deletion can be undone", `deletion ${number} is ${state}`);
    }
    await this.#undo(kept, !mayLoseTrash);
    this.#check(await readPoints(this.#session));
  }

  /** Returns the error if the request fails in a way that a fault can explain. */
  async #attempt<T>(what: string, request: (session: Session) => Promise<T>): Promise<T | RingtideError> {
    const { say, coverage } = this.#options;
    say(`begin: ${what}`);
    try {
      const result = await request(this.#session);
      say(`done: ${what}`);
      return result;
    } catch (error) {
      if (!(error instanceof RingtideError)) throw error;
      say(`failed: ${what}: ${error.code} ${error.message}`);
      if (error.code === "INTERNAL" || error.code === "SQL_SYNTAX")
        throw new Violation("no request fails with an internal error", `${what}: ${error.message}`);
      coverage.add(`${what.split(" ")[0]} failed: ${error.code}`);
      return error;
    }
  }

  #execute(sql: string) {
    return this.#attempt(sql, async (session) => {
      const result = await session.execute(sql);
      return { rows: await result.toArray(), notes: result.notes };
    });
  }

  /** An insert would create `root.live` instead. Returns false if the database may still be missing. */
  async #ensureDatabase(): Promise<boolean> {
    if (!this.#dropped.has(this.#database)) return true;
    const result = await this.#execute(`CREATE DATABASE ${this.#database.path}`);
    if (result instanceof RingtideError && result.code !== "STORAGE_GROUP_EXISTS") return false;
    this.#dropped.delete(this.#database);
    await sleep(this.#options.clock, META_LAG_MS);
    return true;
  }

  #writeSome(device: string): Promise<void> {
    const { random } = this.#options;
    return this.#write(device, random.chance(0.6) ? MEASUREMENTS : [random.pick(MEASUREMENTS)], drawTimes(random));
  }

  async #write(device: string, names: string[], times: number[]): Promise<void> {
    const columns = names.map((name) => {
      return { name, type: "DOUBLE" as const, values: Float64Array.from(times, () => ++this.#values + 0.5) };
    });
    const values = columns.flatMap((column) => Array.from(column.values));
    const writes = keysOf([device], names, times).map((key, i) => this.#model.beginWrite(key, values[i] as number));
    const rows = times.map((time, row) => `(${time}, ${columns.map((column) => column.values[row]).join(", ")})`);
    const sql = `INSERT INTO ${device}(time, ${names.join(", ")}) VALUES ${rows.join(", ")}`;
    const tablet = tabletFromArrays({ device, times: Float64Array.from(times), columns });
    const result = this.#options.random.chance(0.5)
      ? await this.#execute(sql)
      : await this.#attempt(`${sql} as a tablet`, (session) => session.insert(tablet));
    if (!(result instanceof RingtideError)) for (const write of writes) this.#model.end(write, true);
  }

  async #delete(database: Database, { kind, sql, keys }: DeletionStatement, isAlone: boolean): Promise<void> {
    const { clock, coverage, say, hasFaults } = this.#options;
    if (kind === "database") this.#dropped.add(database);
    const removed = isAlone ? this.#model.expected(keys) : undefined;
    const deletion = this.#model.beginDeletion(keys);
    const startMs = clock.monotonicMs();
    const result = await this.#execute(sql);
    if (result instanceof RingtideError) {
      if (!NOTHING_MATCHED.includes(result.code)) return;
      deletion.mayBeUnlisted = false;
      return this.#model.end(deletion, false);
    }
    // A TTL never ends, and hides nothing on a node that has just started and does not know the time yet.
    if (kind !== "TTL") this.#model.end(deletion, true);
    const number = /UNDO DELETION (\d+)/.exec(result.notes.join(" "))?.[1];
    say(`notes: ${result.notes.join(" ")}`);
    if (number === undefined) {
      if (!hasFaults) throw new Violation("a deletion names its UNDO statement", sql);
      return coverage.add("deletion without a number");
    }
    const wasSlow = clock.monotonicMs() - startMs > WRITE_TIMEOUT_MS * 0.4;
    deletion.number = Number(number);
    deletion.mayBeUnlisted = wasSlow;
    this.#undoable.push({ deletion, database, removed, wasSlow });
    coverage.add(`deletion: ${kind}`);
  }

  /** Picks among the latest deletions of the current database, including those that are undone. */
  #drawUndo(): readonly Deletion[] {
    const { random } = this.#options;
    const share = random.pick([0.5, 1]);
    return this.#undoable
      .filter(({ database }) => database === this.#database)
      .slice(-1 - random.below(5))
      .flatMap(({ deletion }) => (random.chance(share) ? [deletion] : []));
  }

  /** Returns the number of restored points, if the statement succeeds. */
  async #undo(named: readonly Deletion[], mustSucceed = !this.#options.hasFaults): Promise<number | undefined> {
    const { coverage } = this.#options;
    if (named.length === 0) return undefined;
    if (named.some(({ isNamed }) => isNamed)) coverage.add("UNDO repeated");
    for (const deletion of named) deletion.isNamed = true;
    const sql = `UNDO DELETION ${named.map(({ number }) => number).join(", ")}`;
    const result = await this.#execute(sql);
    if (result instanceof RingtideError) {
      if (mustSucceed) throw new Violation("a listed deletion can be undone", `${sql}: ${result.message}`);
      return undefined;
    }
    this.#model.undone(named);
    const counts = result.rows[0]?.values.map(Number) ?? [];
    coverage.add("UNDO succeeded");
    for (const [i, name] of COUNTS.entries()) coverage.add(`point ${name}`, counts[i]);
    return counts[0];
  }

  async #undoAlone(): Promise<void> {
    const before = this.#points.size;
    const restored = await this.#undo(this.#drawUndo());
    await this.#attempt("SHOW DELETIONS", (session) => this.#readStates(session));
    await this.compare();
    const added = this.#points.size - before;
    if (!this.#options.hasFaults && added !== (restored ?? 0))
      throw new Violation("UNDO counts the restored points", `it reports ${restored}, but ${added} have returned`);
  }

  async #undoInto(): Promise<void> {
    const { random, coverage } = this.#options;
    const known = this.#undoable.filter(({ removed }) => removed !== undefined);
    if (known.length === 0) return;
    const { deletion, removed } = random.pick(known);
    const root = `root.copy${++this.#copies}`;
    if ((await this.#execute(`UNDO DELETION ${deletion.number} INTO ${root}`)) instanceof RingtideError) return;
    const found = await this.#attempt("SELECT", (session) => readPoints(session, root));
    if (found instanceof RingtideError) return;
    requirePoints("INTO copies exactly what the deletion removed", found, removed as Expected);
    coverage.add("INTO compared");
  }

  /** Runs writes, deletions and sometimes a second UNDO beside an UNDO. */
  async #race(): Promise<void> {
    const { random, clock, coverage } = this.#options;
    const database = this.#database;
    const deletions = Array.from({ length: random.below(3) }, () => drawDeletion(random, database));
    const others = deletions.map((statement) => (): Promise<unknown> => this.#delete(database, statement, false));
    if (deletions.every(({ kind }) => kind !== "database") && (await this.#ensureDatabase()))
      for (let left = random.below(8); left > 0; left--)
        others.push(() => this.#writeSome(random.pick(database.devices)));
    if (random.chance(0.25)) others.push(() => this.#undo(this.#drawUndo(), false));
    const delayed = others.map((run) => sleep(clock, random.between(0, RACE_MS)).then(run));
    await Promise.all([this.#undo(this.#drawUndo()), ...delayed]);
    coverage.add("statement beside an UNDO", others.length);
  }

  async #readStates(session: Session): Promise<ReadonlyMap<number | undefined, string>> {
    const result = await session.execute("SHOW DELETIONS");
    const column = result.columns.findIndex(({ name }) => name === "State");
    const rows = await result.toArray();
    const states = new Map<number | undefined, string>(
      rows.map(({ values }) => [Number(values[0]), String(values[column])]),
    );
    for (const { deletion } of this.#undoable) deletion.isUndone ||= states.get(deletion.number) === "undone";
    return states;
  }

  async compare(): Promise<void> {
    const found = await this.#attempt("SELECT", (session) => readPoints(session));
    if (!(found instanceof RingtideError)) this.#check(found);
  }

  #check(found: Points): void {
    const { coverage } = this.#options;
    for (const { size } of this.#model.expected().values())
      coverage.add(size === 1 ? "point with one allowed result" : "point with several allowed results");
    this.#model.check(found);
    this.#points = found;
    coverage.add("read compared");
  }
}
