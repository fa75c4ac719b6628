import { asRingtideError, type GroupNumber, groupName, hasCode, RingtideError } from "@ringtide/common";
import type { ChangeFeedPosition, CopyNext } from "@ringtide/proto";
import { Ahead } from "./ahead.ts";
import { isForPeople } from "./attempts.ts";
import type { Meeting } from "./meeting.ts";
import { NewestFirst } from "./newest-first.ts";
import { withPathsNeedingSpans } from "./notes.ts";
import { type Interruption, RangeTransfer, type TransferParts } from "./range-transfer.ts";
import { type Progress, timeLeft } from "./report.ts";

export interface RoundParts extends Omit<TransferParts, "onProgress"> {
  readonly meeting: Meeting;
  readonly signal: AbortSignal;
  readonly onProgress: (progress: Progress) => void;
}

/** With a shorter period, an immediate confirmation is not worth a second flushed file per round. */
const SHORT_PERIOD_MS = 60_000;

/** One round: sends the new changes of each group on this node. */
export class Round {
  readonly #parts: RoundParts;
  readonly #newestFirst: NewestFirst;
  #doneGroups = 0;

  constructor(parts: RoundParts) {
    this.#parts = parts;
    const { ports, settings, source, signal } = parts;
    this.#newestFirst = new NewestFirst({
      ...{ clock: ports.clock, logger: ports.logger, signal, periodMs: settings.periodMs },
      groups: source.groups.map(({ group }) => group),
      sendGroup: (group, until) => this.#sendGroup(group, until),
      sendAhead: (group) => this.#aheadOf(group).send(),
    });
  }

  /**
   * Skips a group that the local node cannot serve or whose data the target rejects, and continues with the others. At
   * the end, throws an error that names the skipped groups.
   */
  async run(): Promise<void> {
    const { source, attempts, delivery, signal } = this.#parts;
    const waiting = new Map<GroupNumber, RingtideError>();
    for (const { group } of source.groups) {
      try {
        await this.#sendGroup(group, this.#newestFirst.of(group));
      } catch (thrown) {
        signal.throwIfAborted();
        const error = asRingtideError(thrown);
        if (!attempts.isOfPart(error) && (delivery.isBroken || isForPeople(error))) throw error;
        waiting.set(group, error);
        attempts.succeeded();
        // This group's failure does not imply that the next one fails.
        delivery.isBroken = false;
      }
      this.#doneGroups++;
    }
    if (waiting.size > 0) throw waitingError(waiting);
  }

  /**
   * Sends the pending range and, if that may have ended before this round, the next one too. Confirming a range flushes
   * a file and starts the next range, so with a short period the confirmation waits for the next round.
   */
  async #sendGroup(group: number, interruption: Interruption): Promise<void> {
    await this.#sendRanges(group, interruption);
    const finished = this.#finished(group);
    if (finished === undefined || this.#parts.settings.periodMs < SHORT_PERIOD_MS) return;
    await this.#parts.attempts.run(() => this.#next(group, finished));
    this.#parts.log.note(group, undefined);
  }

  #aheadOf(group: number): Ahead {
    return new Ahead({ ...this.#parts, onProgress: () => undefined }, group);
  }

  async #sendRanges(group: number, interruption: Interruption): Promise<void> {
    const { attempts, source, tally } = this.#parts;
    // If there are other feeds, one of them may have flushed the file that ends this range earlier.
    const isAlone = source.feeds.filter(({ settings }) => settings.kind !== "ahead").length === 1;
    for (let ranges = 0; ranges < 2; ranges++) {
      const finished = this.#finished(group);
      const next = await attempts.run(async () => this.#noteSettings(group, await this.#next(group, finished)));
      if (next.state === "elsewhere") tally.elsewhere++;
      if (next.state === "idle") await this.#aheadOf(group).rest(next, source.feeds);
      if (next.state !== "range" || next.end === undefined) return;
      if (!(await this.#sendRange(group, next.end, next, interruption))) return;
      if (isAlone && finished !== undefined && next.done?.name === finished.name) return;
    }
  }

  #finished(group: number): ChangeFeedPosition | undefined {
    const known = this.#parts.log.of(group);
    return known?.isWhole === true ? known.end : undefined;
  }

  async #next(group: number, finished?: ChangeFeedPosition): Promise<CopyNext> {
    const { node, feed, settings, log } = this.#parts;
    const request = { feed: feed.id, group, everyMs: settings.periodMs };
    if (finished === undefined) return node.next(request);
    try {
      return await node.next({ ...request, finished });
    } catch (error) {
      // Another node's sync client has since advanced the feed.
      if (!hasCode(error, "BORDER_UNKNOWN")) throw error;
      log.note(group, undefined);
      return node.next(request);
    }
  }

  /** Tells the group which deletions the target follows, if that has changed. Returns `next` with the new note. */
  async #noteSettings(group: number, next: CopyNext): Promise<CopyNext> {
    const { node, feed, settings } = this.#parts;
    const note = next.state === "elsewhere" ? undefined : withPathsNeedingSpans(next.note, settings);
    if (note === undefined) return next;
    // Without a period, the request starts no range.
    const noted = await node.next({ feed: feed.id, group, everyMs: 0, note });
    return { ...next, note: noted.note };
  }

  async #sendRange(
    group: number,
    end: ChangeFeedPosition,
    next: CopyNext,
    interruption: Interruption,
  ): Promise<boolean> {
    const { node, meeting, delivery, attempts } = this.#parts;
    // With a stale list of feeds, the rows that were sent ahead would be sent again.
    const source = await attempts.run(() => node.greetSurely());
    if (meeting.hasNews(source)) delivery.close();
    const joined = await attempts.run(() => this.#aheadOf(group).join(next, source.feeds));
    if (joined === undefined) return false;
    const leftMs = timeLeft(this.#parts.ports.clock);
    const onProgress = (doneBytes: number, totalBytes: number) =>
      this.#parts.onProgress({
        leftMs: leftMs(doneBytes, totalBytes),
        doneGroups: this.#doneGroups,
        totalGroups: this.#parts.source.groups.length,
        ...{ doneBytes, totalBytes, bytesPerSecond: delivery.bytesPerSecond },
      });
    try {
      const parts = { ...this.#parts, onProgress, interruption, ...(joined.sentUpTo && { sentUpTo: joined.sentUpTo }) };
      return await new RangeTransfer(parts, group, end, joined.next).run();
    } catch (error) {
      // The target knows a later range if another node's sync client has advanced the feed.
      if (!hasCode(error, "SOURCE_MISMATCH")) throw error;
      const now = await attempts.run(() => this.#next(group));
      if (now.end?.name === end.name && now.done?.name === next.done?.name) throw error;
      return false;
    }
  }
}

/** Combines the groups' errors, preferring the code of one that needs operator action. */
function waitingError(waiting: ReadonlyMap<GroupNumber, RingtideError>): RingtideError {
  const names = Array.from(waiting.keys(), groupName).join(", ");
  const errors = Array.from(waiting.values()).sort((a, b) => Number(isForPeople(b)) - Number(isForPeople(a)));
  const reasons = [...new Set(errors.map(({ message }) => message))].join("; ");
  const { code, details } = errors[0] as RingtideError;
  const verb = waiting.size === 1 ? "is" : "are";
  return new RingtideError(code, `${names} ${verb} stalled, other groups continue: ${reasons}`, { details });
}
