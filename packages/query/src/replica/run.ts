import {
  asRingtideError,
  type Clock,
  DrivenStream,
  forEachItem,
  msText,
  type Random,
  type ReadMessage,
  RingtideError,
  type SentFragment,
  type Stream,
  yieldTurn,
} from "@ringtide/common";
import type { BlockCounts, EngineReader } from "@ringtide/engine";
import { decodeRanges } from "@ringtide/engine";
import { type FragmentMemory, MemoryBudget, QueryPacer, type RestingFragment, throwIfAborted } from "../budget.ts";
import { Findings } from "../findings.ts";
import type { Fragment } from "../model.ts";
import { decodeFragment } from "../wire/fragment.ts";
import { encodeCounts, encodeFindings } from "../wire/message.ts";
import { AliasSchema } from "./alias-schema.ts";
import { countSeries, listChildren, listDevices, listSeries } from "./browse.ts";
import { countDeleted, countUntagged, listDeleted } from "./deletions.ts";
import { runLast } from "./last.ts";
import { runFill } from "./nearest-point.ts";
import { runSelect } from "./pipeline/run-select.ts";
import type { ReplicaContext, ScanThreads } from "./resolve.ts";
import { countTypes } from "./series-types.ts";
import { listTags, summarize } from "./summary.ts";
import { VisibleSchema } from "./visible-schema.ts";

/** The resources that all fragments on a node share. */
interface FragmentHost {
  readonly clock: Clock;
  readonly memory: FragmentMemory;
  /** Without them, all work runs on the event loop. */
  readonly threads?: ScanThreads | undefined;
  readonly random?: Random | undefined;
}

/** About 10 ms of work, which is long against the cost of passing it to a thread. */
const TASK_VALUES = 2 ** 20;

/** A larger fragment takes milliseconds to decode, so yield first. */
const LONG_FRAGMENT_BYTES = 65_536;
/** The callbacks of a fragment that has ended. */
const ENDED = { giveUp: (): void => undefined, bufferedBytes: (): number => 0 };

/**
 * Runs a fragment against a replica's storage, yielding to the event loop during long work. The first messages of a
 * SELECT list the group's series (see `seriesMessages`). All messages are bounded in size. Throws FRAME_MALFORMED or
 * FORMAT_UNKNOWN for an invalid fragment, QUERY_TOO_LARGE, OVERLOADED if the node's query memory is exhausted, or the
 * abort reason.
 */
export function runFragment(
  fragment: SentFragment,
  reader: EngineReader,
  signal: AbortSignal,
  host: FragmentHost,
  progress?: { bufferedBytes: () => number },
): AsyncGenerator<ReadMessage> {
  const pacer = new QueryPacer(host.clock, signal);
  return new DrivenStream(fragmentMessages(fragment, reader, { signal, pacer, progress }, host), pacer);
}

interface FragmentCall {
  readonly signal: AbortSignal;
  readonly pacer: QueryPacer;
  readonly progress: { bufferedBytes: () => number } | undefined;
}

function* fragmentMessages(
  fragment: SentFragment,
  reader: EngineReader,
  { signal, pacer, progress }: FragmentCall,
  host: FragmentHost,
): Stream<ReadMessage> {
  const { clock, memory, threads: pool, random } = host;
  if (fragment instanceof Uint8Array && fragment.length > LONG_FRAGMENT_BYTES) yield yieldTurn(clock);
  const decoded = decodeFragment(fragment);
  const { user = "" } = decoded;
  memory.requireRoom(user, clock.monotonicMs());
  const budget = new MemoryBudget(decoded.maxMemoryBytes, memory, user);
  // V8 allocates a function in the old generation if it is written directly in the assignment of a property.
  const bufferedBytes = (): number => budget.bufferedBytes;
  if (progress !== undefined) progress.bufferedBytes = bufferedBytes;
  const blocks = decoded.countsBlocks ? { inRange: 0, decoded: 0, rows: 0, files: new Set<object>() } : undefined;
  const read = fragmentReader(reader, decoded, blocks);
  const { selections, derived } = memory;
  const taskValues = pool?.testTaskValues ?? TASK_VALUES;
  const threads = pool && { ...pool, taskValues, sent: fragment, blocks };
  const findings = new Findings();
  const context = {
    fragment: decoded,
    reader: read,
    budget,
    signal,
    pacer,
    selections,
    derived,
    threads,
    findings,
    random,
  };
  const release = reader.hold();
  const messages = messagesOf(context);
  const reports = new Reports(decoded.reportsFindings === true ? findings : undefined, blocks);
  const giveUp = () => {
    rest.isGivenUp = true;
    budget.release(budget.usedBytes);
    messages.return(undefined).catch(() => undefined); // the next read reports the error
  };
  const rest = { sinceMs: 0, giveUp, isGivenUp: false };
  const send = (message?: ReadMessage): Stream<ReadMessage> => withRests(reports.before(message), rest, signal, host);
  try {
    yield* forEachItem(messages, send);
    yield* send();
  } catch (error) {
    throwIfAborted(signal);
    throw asRingtideError(error);
  } finally {
    memory.resting.delete(rest);
    // The discarded hash tables of a long-lived Set refer to its former members until the next full garbage collection.
    // Through these two functions, they would keep all data of the fragment alive.
    rest.giveUp = ENDED.giveUp;
    if (progress !== undefined) progress.bufferedBytes = ENDED.bufferedBytes;
    release();
    budget.release(budget.usedBytes);
  }
}

/** The fragment may be evicted while it waits for the request of its next message. */
function* withRests(
  messages: readonly ReadMessage[],
  rest: RestingFragment & { sinceMs: number; readonly isGivenUp: boolean },
  signal: AbortSignal,
  { clock, memory }: FragmentHost,
): Stream<ReadMessage> {
  for (const message of messages) {
    throwIfAborted(signal);
    rest.sinceMs = clock.monotonicMs();
    memory.resting.add(rest);
    yield message;
    memory.resting.delete(rest);
    if (rest.isGivenUp) throw evictedError(clock.monotonicMs() - rest.sinceMs);
  }
}

/**
 * Applies a fragment's TTLs and block counts to all its reads. To restrict it to the visible subtrees, filtering the schema
 * is enough, because queries find series only there.
 */
function fragmentReader(
  reader: EngineReader,
  { expired: floors, visible }: Fragment,
  blocks: BlockCounts | undefined,
): ReplicaContext["reader"] {
  return {
    group: reader.group,
    schema: visible === undefined ? reader.schema : new VisibleSchema(reader.schema, visible),
    scan: (request) => reader.scan({ ...request, floors, blocks }),
    last: (request, visitor) => reader.last({ ...request, floors }, visitor),
    storedTimes: () => reader.storedTimes?.(),
    fileStarts: (range) => reader.fileStarts?.(range) ?? [],
    split: (request, costs) => reader.split?.({ ...request, floors, blocks }, costs),
  };
}

function evictedError(unreadMs: number): RingtideError {
  return new RingtideError(
    "QUERY_TIMEOUT",
    `the result was not read for ${msText(unreadMs)}, and other queries needed its memory`,
    { details: { unreadMs } },
  );
}

/** The findings and block counts precede each message, because the coordinator may stop after any, and also come last. */
class Reports {
  readonly #findings: Findings | undefined;
  readonly #blocks: BlockCounts | undefined;
  #sentFindings = 0;

  constructor(findings: Findings | undefined, blocks: BlockCounts | undefined) {
    this.#findings = findings;
    this.#blocks = blocks;
  }

  /** Returns the reports that are due, followed by the message if there is one. */
  before(message: ReadMessage | undefined): readonly ReadMessage[] {
    const all = this.#findings?.all ?? [];
    const due: ReadMessage[] =
      all.length > this.#sentFindings ? Array.from(encodeFindings(all.slice(this.#sentFindings))) : [];
    this.#sentFindings = all.length;
    if (this.#blocks !== undefined) due.push(encodeCounts(this.#blocks));
    if (message !== undefined) due.push(message);
    return due;
  }
}

function messagesOf(context: ReplicaContext): AsyncGenerator<ReadMessage> {
  const { operation } = context.fragment;
  switch (operation.kind) {
    case "listSeries":
      return listSeries(context, operation.limit);
    case "listDevices":
      return listDevices(context, operation.limit);
    case "listChildren":
      return listChildren(context);
    case "listTags":
      return listTags(context, operation);
    case "summary":
      return summarize(context, operation);
    case "count":
      return countSeries(context, operation.level);
    case "countDeleted":
      return countDeleted(context, operation.maxDevices, [context.fragment.range]);
    case "countDeletedRanges":
      return countDeleted(context, operation.maxDevices, decodeRanges(operation.ranges));
    case "countUntagged":
      return countUntagged(context);
    case "listDeleted":
      return listDeleted(context);
    case "countTypes":
      return countTypes(withAliases(context));
    case "last":
      return runLast(withAliases(context));
    case "sets":
    case "raw":
    case "aggregate":
      return runSelect(withAliases(context), operation);
    case "fill":
      return runFill(withAliases(context), operation);
  }
}

function withAliases(context: ReplicaContext): ReplicaContext {
  const { reader } = context;
  return reader.schema.hasAliases
    ? { ...context, reader: { ...reader, schema: new AliasSchema(reader.schema) } }
    : context;
}
