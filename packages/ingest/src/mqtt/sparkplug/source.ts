import { type Definition, Definitions, sizeOfName } from "./births.ts";

/** A death that arrives up to this long after the time of the next birth was overtaken, rather than held in a backlog. */
const OVERTAKEN_MS = 10_000;
const SOURCE_BYTES = 1024;

/** The latest birth of an edge node or device. Times are in milliseconds. */
export interface Birth {
  readonly bornMs: number;
  readonly bdSeq: number | undefined;
  readonly current: Definitions;
  /** The last definitions that differed. Repeated and late messages need them. */
  readonly previous: Definitions | undefined;
}

export interface Death {
  /** The birth that it ended, or 0. Another node may have stored a later one. */
  readonly bornMs: number;
  readonly diedMs: number;
  /** The time of the edge node's last message before it, or 0. */
  readonly heardMs: number;
}

/** Messages after `afterMs` belong to a later birth than that of `bornMs`, even if it has not arrived. */
interface End {
  readonly bornMs: number;
  readonly afterMs: number;
}

/** Adds a point to the availability series of a source. */
export type Mark = (source: Source, ms: number, isAvailable: boolean) => void;

/** The definitions that apply to a message. */
export interface Context {
  readonly definitions: Definitions | undefined;
  /** Set if their aliases do not apply: why not. */
  readonly doubt?: string;
}

/** An edge node, or one of its devices: its birth, and whether it is available. */
export class Source {
  readonly path: string;
  birth: Birth | undefined;
  death: Death | undefined;
  /** The end of the latest birth, or of the one before it. */
  end: End | undefined;
  /** The value and time of the newest point of its availability series. */
  isAvailable: boolean | undefined;
  markedMs = 0;
  /** The metrics that have been null or bad. Each of their values has a flag from then on. */
  flagged = new Set<string>();
  /** The metrics whose series have yet to get their unit. */
  withoutUnit = new Set<string>();
  /** When this node last had its units set again. */
  #renewedMs = 0;
  /** The unbroken run of the edge node's messages in which `birth` is known to be the latest. */
  run: number | undefined;

  constructor(path: string) {
    this.path = path;
  }

  get sizeBytes(): number {
    const { current, previous } = this.birth ?? {};
    const definitionBytes = (current?.sizeBytes ?? 0) + (previous?.sizeBytes ?? 0);
    const flagBytes = this.flagged.values().reduce((sum, name) => sum + sizeOfName(name), 0);
    return SOURCE_BYTES + 2 * this.path.length + definitionBytes + flagBytes;
  }

  /** True if the latest birth has ended. */
  get isDead(): boolean {
    return this.death?.bornMs === (this.birth?.bornMs ?? 0);
  }

  /** True if the latest birth is known to have a successor. */
  get isReplaced(): boolean {
    return this.end !== undefined && this.end.bornMs === this.birth?.bornMs;
  }

  isRepeatedBy(bornMs: number, bdSeq: number | undefined, list: readonly Definition[]): boolean {
    const { birth } = this;
    if (birth?.bornMs !== bornMs || birth.bdSeq !== bdSeq) return false;
    return birth.current.list.length === list.length && birth.current.areKeptIn(list);
  }

  beBorn(bornMs: number, bdSeq: number | undefined, list: readonly Definition[], mark: Mark): void {
    const { birth: before, death } = this;
    this.withoutUnit = namesWithUnit(list);
    const isChanged = before !== undefined && !before.current.areKeptIn(list);
    const current = new Definitions(list, isChanged ? bornMs : (before?.current.sinceMs ?? 0));
    if (!this.isReplaced || bornMs === before?.bornMs) this.end = undefined;
    this.birth = { bornMs, bdSeq, current, previous: isChanged ? before.current : before?.previous };
    this.death = undefined;
    // The death of an edge node has no time of its own, and its arrival has now turned out to be too late.
    if (death !== undefined && this.isAvailable === false && bornMs < death.diedMs) {
      const wasHeld = death.diedMs - bornMs > OVERTAKEN_MS && death.heardMs > 0;
      mark(this, wasHeld ? Math.min(death.heardMs + 1, bornMs - 1) : bornMs - 1, false);
    }
    this.#mark(bornMs, true, mark);
  }

  /** Its series may have expired one TTL after they got their units, so their next values then set those again. */
  renewUnits(nowMs: number, ttlMs: number): void {
    if (this.birth === undefined || nowMs - Math.max(this.birth.bornMs, this.#renewedMs) < ttlMs) return;
    this.#renewedMs = nowMs;
    this.withoutUnit = namesWithUnit(this.birth.current.list);
  }

  die(diedMs: number, heardMs: number, mark: Mark): void {
    if (this.isAvailable === false) return;
    this.death = { bornMs: this.birth?.bornMs ?? 0, diedMs, heardMs };
    this.#mark(diedMs, false, mark);
  }

  /** Ends the aliases after `afterMs`, although the source stays available. */
  endBirth(afterMs: number): void {
    if (this.birth === undefined) return;
    if (!this.isReplaced || afterMs < (this.end as End).afterMs) this.end = { bornMs: this.birth.bornMs, afterMs };
    this.run = undefined;
  }

  /** Notes live data. It changes the availability only after a missed birth or a false death. */
  noteData(ms: number, run: number, mark: Mark): void {
    if (this.isAvailable === true || ms <= this.markedMs) return;
    // Some senders never change their bdSeq, so that the will of an earlier connection looks current.
    if (this.run === run) this.death = undefined;
    this.#mark(ms, true, mark);
  }

  /** The order of an unbroken run is certain. Otherwise the time of a message tells which birth it belongs to. */
  contextAt(ms: number, run: number): Context {
    const { birth, death, end } = this;
    if (birth === undefined) return { definitions: undefined, doubt: "no birth has been received" };
    const { current, previous } = birth;
    if (this.run === run) return { definitions: current };
    const isAfterEnd = end !== undefined && ms > end.afterMs && (this.isReplaced || ms < birth.bornMs);
    if (isAfterEnd || (this.isDead && ms > (death as Death).diedMs))
      return { definitions: current, doubt: "its latest birth was lost or rejected" };
    if (ms >= current.sinceMs) {
      if (!this.isDead && !this.isReplaced) this.run = run;
      return { definitions: current };
    }
    if (previous !== undefined && ms >= previous.sinceMs) return { definitions: previous };
    return { definitions: current, doubt: "the message is older than the births that are kept" };
  }

  /** The newest point must tell the present state, even if the clocks of the edge node and the cluster differ. */
  #mark(ms: number, isAvailable: boolean, mark: Mark): void {
    mark(this, ms, isAvailable);
    if (ms < this.markedMs) mark(this, this.markedMs, isAvailable);
    this.markedMs = Math.max(ms, this.markedMs);
    this.isAvailable = isAvailable;
  }
}

function namesWithUnit(list: readonly Definition[]): Set<string> {
  return new Set(list.filter(([, , , unit]) => unit !== undefined).map(([name]) => name));
}
