/* Reads a batch from the leaders of all groups, and waits until they have something new. */

import {
  abortWith,
  asRingtideError,
  type Clock,
  Deadline,
  deferred,
  type GroupNumber,
  hasCode,
  type Precision,
  type RingtideError,
  type Timer,
  unlessAborted,
} from "@ringtide/common";
import type { StoredGroup } from "../base/members.ts";
import { type Cursor, cursorIn, hasOpenRange, type Progress, withCursor } from "../base/subscription-progress.ts";
import type { LeaderRead, LeaderReads } from "../coordinator/leader-reads.ts";
import type { RaftGroup } from "../group/raft-group.ts";
import type { MetaState } from "../meta/state.ts";
import { type Page, PageReader, type PageRequest } from "./page.ts";

const PAGE_TIMEOUT_MS = 10_000;
const GROUP_WAIT_MS = 5000;
/** Once a group has sent changes, the others get this much time, so that an unavailable group does not stop them all. */
const STRAGGLER_MS = 2000;

interface BatchesParts {
  readonly metaState: MetaState;
  readonly leaderReads: LeaderReads;
  readonly clock: Clock;
  readonly precision: Precision;
}

export interface BatchRequest {
  readonly pattern: string;
  readonly progress: Progress;
  /** Selects the group whose page is taken first. */
  readonly turn: number;
  readonly maxBytes: number;
  readonly nowMs: number;
  readonly signal: AbortSignal;
}

export interface Batch {
  /** Each is JSON. */
  readonly changes: readonly string[];
  readonly hasGaps: boolean;
  readonly progress: Progress;
  /** False if the batch has all changes up to the start of the read. */
  readonly hasMore: boolean;
  /** The error of a group that is missing from the batch. */
  readonly failure: RingtideError | undefined;
}

interface WaitRequest {
  readonly index: number;
  readonly waitMs: number;
}

interface GroupPage {
  readonly group: StoredGroup;
  readonly page: Page;
}

export class Batches {
  readonly #parts: BatchesParts;
  readonly #readPage: LeaderRead<PageRequest, Page>;
  readonly #awaitEntry: LeaderRead<WaitRequest, boolean>;
  readonly #waits = new Map<GroupNumber, { readonly index: number; readonly ended: Promise<void> }>();

  constructor(parts: BatchesParts) {
    const { leaderReads, clock, precision } = parts;
    this.#parts = parts;
    this.#readPage = leaderReads.define<PageRequest, Page>("subscriptionPage", ({ storage }, request, signal) =>
      new PageReader({ storage, clock, precision, signal }, request).read(),
    );
    this.#awaitEntry = leaderReads.define<WaitRequest, boolean>("subscriptionWait", ({ raft }, request, signal) =>
      appliesWithin(raft, request, clock, signal),
    );
  }

  /** A page exceeds its share only with a single large row. The pages that then do not fit are read again later. */
  async read(request: BatchRequest): Promise<Batch> {
    const { pages, failure } = await this.#readPages(request);
    const first = request.turn % Math.max(1, pages.length);
    const taken: Page[] = [];
    let { progress } = request;
    let bytes = 0;
    for (const { group, page } of [...pages.slice(first), ...pages.slice(0, first)]) {
      if (bytes > 0 && page.bytes > 0 && bytes + page.bytes > request.maxBytes) continue;
      bytes += page.bytes;
      taken.push(page);
      progress = withCursor(progress, group.slots, page.cursor);
    }
    // A range that an earlier call has opened ends before the changes since then.
    const isUnfinished = hasOpenRange(request.progress) || hasOpenRange(progress);
    return {
      changes: taken.flatMap(({ changes }) => changes),
      hasGaps: taken.some(({ hasGaps }) => hasGaps),
      progress,
      hasMore: isUnfinished || taken.length < pages.length || failure !== undefined,
      failure,
    };
  }

  async #readPages({ pattern, progress, maxBytes: allBytes, nowMs, signal }: BatchRequest) {
    const { metaState, leaderReads, clock } = this.#parts;
    const groups = metaState.table.store();
    // Groups with a backlog share most of the batch.
    const weightOf = ({ range }: Cursor): number => (range === undefined ? 1 : groups.length);
    const totalWeight = groups.reduce((sum, { slots }) => sum + weightOf(cursorIn(progress, slots)), 0);
    const reading = new AbortController();
    const unlink = abortWith(reading, signal);
    const how = { deadline: new Deadline(clock, PAGE_TIMEOUT_MS), signal: reading.signal };
    const pages: GroupPage[] = [];
    let failure: RingtideError | undefined;
    let stragglers: Timer | undefined;
    const readGroup = async (group: StoredGroup): Promise<void> => {
      const cursor = cursorIn(progress, group.slots);
      const maxBytes = Math.floor((allBytes * weightOf(cursor)) / totalWeight);
      try {
        const page = await this.#readPage(group, { pattern, cursor, maxBytes, nowMs }, how);
        if (reading.signal.aborted) return;
        pages.push({ group, page });
        if (page.bytes > 0) stragglers ??= clock.setTimer(STRAGGLER_MS, () => reading.abort());
      } catch (error) {
        if (hasCode(error, "SLOT_NOT_OWNED")) throw error;
        failure ??= asRingtideError(error);
      }
    };
    try {
      await unlessAborted(leaderReads.inEveryGroup(how, readGroup), reading.signal);
    } catch (error) {
      failure ??= asRingtideError(error);
    } finally {
      stragglers?.cancel();
      unlink();
      reading.abort();
    }
    signal.throwIfAborted();
    return { pages: pages.sort((a, b) => a.group.group - b.group.group), failure };
  }

  /** Resolves when a group may have applied an entry after the progress, or after `waitMs`. */
  async awaitEntry(progress: Progress, waitMs: number, signal: AbortSignal): Promise<void> {
    const { metaState, clock } = this.#parts;
    const { promise, resolve } = deferred<void>();
    const timer = clock.setTimer(waitMs, resolve);
    for (const group of metaState.table.store())
      void this.#entryOf(group, cursorIn(progress, group.slots).from.index + 1).then(resolve);
    try {
      await unlessAborted(promise, signal);
    } finally {
      timer.cancel();
    }
  }

  /** A call to another node cannot be canceled, so all consumers on this node share one for each group. */
  #entryOf(group: StoredGroup, index: number): Promise<void> {
    const running = this.#waits.get(group.group);
    // A wait for a later entry shows that this one has been applied.
    if (running !== undefined) return running.index <= index ? running.ended : Promise.resolve();
    const how = {
      deadline: new Deadline(this.#parts.clock, GROUP_WAIT_MS + PAGE_TIMEOUT_MS),
      signal: new AbortController().signal,
    };
    const end = (): void => void this.#waits.delete(group.group);
    // A failure ends the wait too. The next read follows a split or a new leader, or reports the error.
    const ended = this.#awaitEntry(group, { index, waitMs: GROUP_WAIT_MS }, how).then(end, end);
    this.#waits.set(group.group, { index, ended });
    return ended;
  }
}

async function appliesWithin(
  raft: RaftGroup,
  { index, waitMs }: WaitRequest,
  clock: Clock,
  signal: AbortSignal,
): Promise<boolean> {
  const waiting = new AbortController();
  const unlink = abortWith(waiting, signal);
  const timer = clock.setTimer(waitMs, () => waiting.abort());
  try {
    await raft.whenApplied(index, waiting.signal);
    return true;
  } catch (error) {
    if (waiting.signal.aborted) return false;
    throw error;
  } finally {
    timer.cancel();
    unlink();
  }
}
