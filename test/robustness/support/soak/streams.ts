import type { Session, TabletInput } from "@ringtide/client";
import { BridgeSender, FIELDS, LineSender, type Row, type Sender, type SenderTarget } from "../protocol-senders.ts";
import { type Journal, TransientError } from "./journal.ts";
import { addToWindow, type Points, WINDOW_MS } from "./model.ts";
import { APP, LONG_LIVED_NODE, type Login, type Site } from "./site.ts";

const SENDER_STEP_MS = 100;
const SENDER_FLUSH_MS = 4000;
/** The database with a TTL. It gets most of the bytes, so that logs are truncated and expiry rewrites files. */
export const EXPIRING = "root.recent";
export const EXPIRING_DEVICES = Array.from({ length: 8 }, (_, i) => `${EXPIRING}.d${i}`);
export const EXPIRING_STEP_MS = 100;
const TEXT_LENGTH = 400;
const MAX_TABLET_ROWS = 200;

/** A fault delays rows beyond their run, so the query must repair their windows. */
export const SUMS_BY_HOST = `CREATE CONTINUOUS QUERY hosts RESAMPLE EVERY 20s BEGIN
  SELECT sum(v) INTO root.sums.hosts(v) FROM root.telegraf.s0.** GROUP BY time(${WINDOW_MS}ms) ALIGN BY TAGS(host) END`;

export type TabletRow = Omit<Row, "device">;

export function tabletOf(device: string, rows: readonly TabletRow[]): TabletInput {
  return {
    device,
    times: rows.map(({ time }) => time),
    columns: [
      { name: "v", type: "DOUBLE", values: rows.map(({ v }) => v) },
      { name: "s", type: "TEXT", values: rows.map(({ s }) => s) },
    ],
  };
}

export function addRows(model: Points, device: string, rows: readonly TabletRow[]): void {
  for (const row of rows) for (const field of FIELDS) model.set(`${device}.${field}`, row.time, row[field]);
}

/**
 * Appends rows with current timestamps through line protocol, MQTT and tablets. Each row is repeated until it is
 * acknowledged and is never overwritten, so an attempt with an unknown outcome cannot change the result.
 */
export class Streams {
  /** The sender whose rows may be deleted, because no continuous query reads them. */
  readonly deletable: LineSender;
  /** All rows of `EXPIRING` before this time are acknowledged. */
  tabletsBefore: number;
  readonly #summed: LineSender;
  /** How many rows of each sender are in the model. */
  readonly #recorded = new Map<Sender, number>();
  readonly #startMs = Date.now();
  readonly #session: Session;
  readonly #model: Points;
  readonly #journal: Journal;

  /** Three of the five senders use `tokenLogin`, and the others a password. */
  constructor(site: Site, session: Session, model: Points, journal: Journal, tokenLogin: Login) {
    this.#session = session;
    this.#model = model;
    this.#journal = journal;
    this.tabletsBefore = this.#startMs;
    const target: SenderTarget = {
      serving: site.serving,
      login: APP,
      flushMs: SENDER_FLUSH_MS,
      timeOf: (index) => this.#startMs + index * SENDER_STEP_MS,
    };
    const withToken: SenderTarget = { ...target, login: tokenLogin };
    const rate = 1000 / SENDER_STEP_MS;
    this.#summed = new LineSender(withToken, 0, rate);
    this.deletable = new LineSender(target, 1, rate);
    // A node allocates its MQTT tables for its first messages. Late in the run, that would look like a leak.
    const longLived = site.serving.filter(({ number }) => number === LONG_LIVED_NODE);
    const bridges = [
      new BridgeSender(withToken, 2, rate, 4),
      new BridgeSender(withToken, 3, rate, 5),
      new BridgeSender({ ...target, serving: longLived }, 4, rate, 5),
    ];
    for (const sender of [this.#summed, this.deletable, ...bridges]) this.#recorded.set(sender, 0);
  }

  startSenders(): void {
    for (const sender of this.#recorded.keys()) void this.#journal.check(`sender ${sender.name}`, () => sender.run());
  }

  /** Adds the senders' acknowledged rows to the model. Returns the time before which all rows are acknowledged. */
  record(): number {
    let before = this.tabletsBefore;
    for (const [sender, recorded] of this.#recorded) {
      for (let index = recorded; index < sender.settledRows; index++) {
        const row = sender.rowAt(index);
        addRows(this.#model, sender.pathOf(row.device), [row]);
        if (sender === this.#summed) addToWindow(this.#model, `root.sums.hosts.host:${row.device}.v`, row.time, row.v);
      }
      this.#journal.count(
        sender.protocol === "line" ? "line protocol rows" : "MQTT rows",
        sender.settledRows - recorded,
      );
      this.#recorded.set(sender, sender.settledRows);
      for (const problem of sender.problems) this.#journal.problem(`sender ${sender.name}`, problem);
      sender.problems.clear();
      before = Math.min(before, sender.rowAt(sender.settledRows).time);
    }
    return before;
  }

  async writeTablets(): Promise<void> {
    const length = Math.min(MAX_TABLET_ROWS, Math.floor((Date.now() - this.tabletsBefore) / EXPIRING_STEP_MS));
    if (length <= 0) return;
    const tablets = EXPIRING_DEVICES.map((device, number) => {
      const rows = Array.from({ length }, (_, i): TabletRow => {
        const time = this.tabletsBefore + i * EXPIRING_STEP_MS;
        return { time, v: time - this.#startMs + number / 4, s: `${device} at ${time}`.padEnd(TEXT_LENGTH, ".") };
      });
      // Live values can show a row before it is acknowledged.
      addRows(this.#model, device, rows);
      return tabletOf(device, rows);
    });
    await this.#journal.retry("insert current rows", () => this.#session.insert(tablets));
    this.tabletsBefore += length * EXPIRING_STEP_MS;
    this.#journal.count("tablet rows", length * tablets.length);
  }

  async finishSenders(): Promise<void> {
    const senders = [...this.#recorded.keys()];
    for (const sender of senders) sender.finish();
    try {
      await this.#journal.retry("the senders finish", () => {
        const busy = senders.find(({ isDone }) => !isDone);
        if (busy !== undefined) throw new TransientError(`${busy.name} has ${busy.rows - busy.settledRows} rows left`);
      });
    } finally {
      for (const sender of senders) sender.abort();
      this.record();
    }
  }
}
