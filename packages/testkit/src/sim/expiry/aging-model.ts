import { Violation } from "../checks/violation.ts";

export type Row = readonly [time: number, value: number];

interface Range {
  readonly from: number;
  readonly to: number;
}

/** The points that one series may have after writes, deletions and TTLs, some of them with an unknown outcome. */
export class AgingSeries {
  readonly device: string;
  readonly #values = new Map<number, number>();
  /** A request without an answer may take effect at any later time. */
  readonly #maybeWritten = new Set<string>();
  readonly #maybeDeleted: Range[] = [];

  constructor(device: string) {
    this.device = device;
  }

  write(rows: readonly Row[], isAcknowledged: boolean): void {
    for (const [time, value] of rows) {
      if (isAcknowledged) this.#values.set(time, value);
      else this.#maybeWritten.add(`${time} ${value}`);
    }
  }

  delete({ from, to }: Range, isAcknowledged: boolean): void {
    if (!isAcknowledged) this.#maybeDeleted.push({ from, to });
    else for (const time of this.#values.keys()) if (time >= from && time <= to) this.#values.delete(time);
  }

  /** Points before `expiredBefore` may be missing. But no point, however old, may show a value that was replaced. */
  judge(rows: readonly Row[], expiredBefore: number): void {
    for (const [time, value] of rows)
      if (this.#values.get(time) !== value && !this.#maybeWritten.has(`${time} ${value}`))
        throw new Violation(
          "overwritten and deleted points never return",
          `${this.device} has ${value} at ${time}, expected ${this.#values.get(time) ?? "no point"}`,
        );
    const present = new Set(rows.map(([time]) => time));
    for (const time of this.#values.keys()) {
      if (present.has(time) || time < expiredBefore) continue;
      if (!this.#maybeDeleted.some(({ from, to }) => time >= from && time <= to))
        throw new Violation("only expired points are lost", `${this.device} has no point at ${time}`);
    }
  }
}

/** The TTLs that one path has had. */
export class TtlHistory {
  readonly path: string;
  /** The shortest TTL ever requested. A node with an old meta state may still hide points by it. */
  shortestMs = Number.POSITIVE_INFINITY;
  #currentMs = Number.POSITIVE_INFINITY;
  #unansweredMs = Number.POSITIVE_INFINITY;
  #expiredBefore = Number.NEGATIVE_INFINITY;

  constructor(path: string) {
    this.path = path;
  }

  /** Call it when the request has ended. An infinite TTL is UNSET TTL. */
  set(ttlMs: number, isAcknowledged: boolean, nowMs: number): void {
    this.#expiredBefore = this.expiredBefore(nowMs);
    this.shortestMs = Math.min(this.shortestMs, ttlMs);
    if (isAcknowledged) this.#currentMs = ttlMs;
    else this.#unansweredMs = Math.min(this.#unansweredMs, ttlMs);
  }

  /** Points before this time have been expired at some moment. */
  expiredBefore(nowMs: number): number {
    return Math.max(this.#expiredBefore, nowMs - Math.min(this.#currentMs, this.#unansweredMs));
  }
}
