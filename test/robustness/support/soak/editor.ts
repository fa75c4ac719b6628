import type { Session } from "@ringtide/client";
import type { SeededRandom } from "@ringtide/testkit";
import { FIELDS } from "../protocol-senders.ts";
import type { Journal } from "./journal.ts";
import type { Points } from "./model.ts";
import { addRows, type Streams, type TabletRow, tabletOf } from "./streams.ts";

const EDITED = "root.plant";
const DEVICES = Array.from({ length: 4 }, (_, i) => `${EDITED}.d${i}`);
const FIRST_TIME = 1_700_000_000_000;
const TABLET_ROWS = 40;
const MAX_PICKS = 20;
const MAX_RANGE_MS = 100;

interface Range {
  readonly from: number;
  readonly to: number;
}

interface Deletion {
  /** Undefined if it cannot be undone exactly. */
  readonly number: string | undefined;
  readonly range: Range;
  /** The points that it removed, except those that a later deletion covers. */
  readonly removed: Points;
}

/**
 * Writes, overwrites, deletes and restores points, one statement at a time. The model is exact between two steps.
 *
 * A statement that fails is repeated until it succeeds. The failed attempt may still take effect later, so its time
 * range is never changed again.
 */
export class Editor {
  readonly #session: Session;
  readonly #streams: Streams;
  readonly #model: Points;
  readonly #journal: Journal;
  readonly #random: SeededRandom;
  /** Between a deletion and its undo, other statements change the same points. */
  readonly #cycle: readonly (() => Promise<void>)[] = [
    () => this.#append(),
    () => this.#overwrite(),
    () => this.#deleteForUndo(),
    () => this.#append(),
    () => this.#overwrite(),
    () => this.#deletePermanently(),
    () => this.#append(),
    () => this.#deleteByTag(),
    () => this.#overwrite(),
    () => this.#undo(),
  ];
  #steps = 0;
  #nextValue = 0;
  /** The ranges of statements that have failed once. */
  readonly #frozen: Range[] = [];
  /** No statement has used this time or a later one. */
  #to = FIRST_TIME;
  #toUndo: Deletion | undefined;

  constructor(session: Session, streams: Streams, model: Points, journal: Journal, random: SeededRandom) {
    this.#session = session;
    this.#streams = streams;
    this.#model = model;
    this.#journal = journal;
    this.#random = random;
  }

  async step(): Promise<void> {
    await this.#cycle[this.#steps++ % this.#cycle.length]?.();
  }

  /** Leaves every other timestamp free for late rows. */
  async #append(): Promise<void> {
    await this.#insert(DEVICES, this.#newRange(), 2);
  }

  async #overwrite(): Promise<void> {
    const rows = await this.#insert([this.#random.pick(DEVICES)], this.#pickRange(), 3);
    this.#journal.count("late or overwritten rows", rows);
  }

  /** Returns the number of rows per device. */
  async #insert(devices: readonly string[], { from, to }: Range, stepMs: number): Promise<number> {
    const times = Array.from({ length: Math.ceil((to - from) / stepMs) }, (_, i) => from + stepMs * i);
    const what = `insert ${devices.join()} from ${times[0]} to ${times.at(-1)}, values from ${this.#nextValue}`;
    const tablets = devices.map((device) => {
      const rows = times.map((time): TabletRow => ({ time, v: this.#nextValue++, s: `step ${this.#steps}` }));
      addRows(this.#model, device, rows);
      return tabletOf(device, rows);
    });
    await this.#journal.retry(what, (isRepeated) => {
      if (isRepeated) this.#frozen.push({ from, to });
      return this.#session.insert(tablets);
    });
    this.#journal.trace(what);
    this.#journal.count("tablet rows", devices.length * times.length);
    return times.length;
  }

  /** Half of the ranges overlap the deletion that will be undone, or else the newest rows. */
  #pickRange(): Range {
    const all = { from: FIRST_TIME, to: this.#to };
    const newest = { from: this.#to - MAX_RANGE_MS, to: this.#to };
    for (let pick = 0; pick < MAX_PICKS; pick++) {
      const within = this.#random.pick([all, this.#toUndo?.range ?? newest]);
      const from = within.from + this.#random.below(within.to - within.from);
      const to = Math.min(this.#to, from + 10 + this.#random.below(MAX_RANGE_MS));
      if (this.#frozen.every((range) => range.to <= from || range.from >= to)) return { from, to };
    }
    return this.#newRange();
  }

  #newRange(): Range {
    const from = this.#to;
    this.#to += 2 * TABLET_ROWS;
    return { from, to: this.#to };
  }

  async #deleteForUndo(): Promise<void> {
    this.#toUndo = await this.#deleteRandomRange();
  }

  async #deletePermanently(): Promise<void> {
    const { removed } = await this.#deleteRandomRange();
    if (removed.size > 0) this.#journal.count("permanent deletions");
  }

  /** Deletes from one or all devices, and one or all fields. */
  async #deleteRandomRange(): Promise<Deletion> {
    const device = this.#random.pick([this.#random.pick(DEVICES), `${EDITED}.*`]);
    const field = this.#random.pick([...FIELDS, "*"]);
    const devices = DEVICES.includes(device) ? [device] : DEVICES;
    const paths = devices.flatMap((one) => (field === "*" ? FIELDS : [field]).map((name) => `${one}.${name}`));
    const deletion = await this.#delete(`DELETE FROM ${device}.${field} WHERE`, paths, this.#pickRange());
    if (deletion.number === undefined) {
      this.#frozen.push(deletion.range);
      // An undo may restore points that an unlisted deletion covers.
      this.#toUndo = undefined;
    }
    return deletion;
  }

  /** Deletes only rows that were sent once, because a failed request could write the others again. */
  async #deleteByTag(): Promise<void> {
    this.#streams.record();
    const sender = this.#streams.deletable;
    const first = Math.max(sender.retriedRows, sender.settledRows - TABLET_ROWS);
    if (first >= sender.settledRows) return;
    const { device, time: from } = sender.rowAt(first);
    const start = `DELETE FROM root.telegraf.${sender.name} WHERE TAGS(host) = '${device}' AND`;
    const paths = FIELDS.map((field) => `${sender.pathOf(device)}.${field}`);
    const { removed } = await this.#delete(start, paths, { from, to: sender.rowAt(sender.settledRows).time });
    if (removed.size > 0) this.#journal.count("deletions by tag");
  }

  async #delete(start: string, paths: readonly string[], range: Range): Promise<Deletion> {
    const sql = `${start} time >= ${range.from} AND time < ${range.to}`;
    const number = await this.#journal.retry(sql, async (isRepeated) => {
      const notes = (await this.#session.execute(sql)).notes.join("; ");
      this.#journal.trace(`${sql}: ${notes}`);
      if (isRepeated) return undefined;
      const number = /UNDO DELETION (\d+)/.exec(notes)?.[1];
      // An election is the only cause that the faults of this test explain.
      if (number === undefined && !notes.includes("the meta group could not list it"))
        this.#journal.problem("a deletion cannot be undone", `${sql}: ${notes}`);
      return number;
    });
    this.#toUndo?.removed.remove(paths, range.from, range.to);
    return { number, range, removed: this.#model.remove(paths, range.from, range.to) };
  }

  /** A late attempt needs no precaution here: an undo must respect all newer writes and deletions. */
  async #undo(): Promise<void> {
    const deletion = this.#toUndo;
    this.#toUndo = undefined;
    if (deletion?.number === undefined) return;
    const sql = `UNDO DELETION ${deletion.number}`;
    const [row] = await this.#journal.retry(sql, async () => (await this.#session.execute(sql)).toArray());
    const restored = this.#model.restore(deletion.removed);
    this.#journal.trace(`${sql}: ${row?.values.join()}; the model restored ${restored}`);
    if (restored > 0) this.#journal.count("deletions undone");
  }
}
