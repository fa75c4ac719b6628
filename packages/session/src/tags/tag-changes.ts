import { type ClusterApi, requireWritable } from "@ringtide/cluster";
import { asRingtideError, forEachConcurrently, hasCode, Pacer, RingtideError, randomId } from "@ringtide/common";
import type { Alteration, Pairs } from "@ringtide/engine";
import { executeQuery, OWN_RULES, type QueryStatement } from "@ringtide/query";
import { NOWHERE } from "@ringtide/sql";
import { valuesIn } from "@ringtide/tsfile";
import type { Guard } from "../access/guard.ts";
import type { Need } from "../access/needs.ts";
import { noPermission } from "../access/rights.ts";
import { WriteNumbers } from "../into/write-numbers.ts";
import type { SessionServiceOptions } from "../options.ts";
import type { Queries, WorkingQuery } from "../queries.ts";
import type { StatementRequest } from "../requests.ts";
import type { Session } from "../session.ts";

/** Changes are sent together so that they share log syncs. A group must remember this many outcomes per session. */
const BATCH_SERIES = 256;

export interface TagRequest {
  readonly session: Session;
  readonly request: StatementRequest;
  readonly now: bigint;
}

export interface ListedSeries {
  readonly path: string;
  readonly alias: string | undefined;
  readonly tags: Pairs;
  readonly attributes: Pairs;
  readonly settings: Pairs;
}

export interface SeriesChange {
  readonly path: string;
  readonly alteration: Alteration;
}

/** Runs the statements that change the tags of many series. Like queries, they are queued, time out and can be killed. */
export class TagChanges {
  readonly #options: SessionServiceOptions;
  readonly #queries: Queries;
  readonly #guard: Guard;
  /** Groups remember a limited number of sessions, so a statement reuses the write session of a finished one. */
  readonly #unusedNumbers: WriteNumbers[] = [];

  constructor(options: SessionServiceOptions, queries: Queries, guard: Guard) {
    this.#options = options;
    this.#queries = queries;
    this.#guard = guard;
  }

  /** The user must keep `needs` until the end. An error reports how many series were already changed. */
  async run<T>(
    { session, request, now }: TagRequest,
    needs: readonly Need[],
    act: (editor: TagEditor) => Promise<T>,
  ): Promise<T> {
    const { cluster, random, clock } = this.#options;
    const { principal } = session;
    requireWritable(cluster.metaState);
    const check = (): void => {
      this.#guard.requireCurrent(principal);
      const missing = this.#guard.rights.missing(principal.name, needs);
      if (missing !== undefined) throw noPermission(principal.name, missing);
    };
    const watch = { view: undefined, check, end: this.#guard.limits.begin(principal.name, 0) };
    let editor: TagEditor | undefined;
    try {
      return await this.#queries.use({ session, statement: showSeries("root"), request, now, watch }, (query) => {
        const numbers = this.#unusedNumbers.pop() ?? new WriteNumbers(randomId(random));
        editor = new TagEditor(cluster, query, numbers, new Pacer(clock));
        return act(editor).finally(() => this.#unusedNumbers.push(numbers));
      });
    } catch (cause) {
      if (editor === undefined || editor.changed === 0) throw cause;
      const { code, message, details, spec } = asRingtideError(cause);
      const progress = `At least ${editor.changed} series were already changed; run the statement again to change the rest`;
      // Clients assume that a retryable error had no effect.
      throw new RingtideError(spec.retryable ? "OUTCOME_UNKNOWN" : code, `${message}. ${progress}`, {
        details: { ...details, changedSeries: editor.changed },
        cause,
      });
    }
  }
}

/**
 * Lists and changes series for one statement. Each change is an `alterSeries` entry, which merges keys when it is applied
 * and is tracked for sync. A batch of `ensureSeries` would overwrite concurrent changes and recreate deleted series.
 */
export class TagEditor {
  /** The number of series whose change was acknowledged. */
  changed = 0;
  readonly #cluster: ClusterApi;
  readonly #query: WorkingQuery;
  readonly #numbers: WriteNumbers;
  readonly #pacer: Pacer;

  constructor(cluster: ClusterApi, query: WorkingQuery, numbers: WriteNumbers, pacer: Pacer) {
    this.#cluster = cluster;
    this.#query = query;
    this.#numbers = numbers;
    this.#pacer = pacer;
  }

  /** Streams the series that match the pattern, regardless of the user's privileges and dialect. */
  async *list(pattern: string): AsyncGenerator<readonly ListedSeries[]> {
    const options = { ...this.#query.options, rules: OWN_RULES, listsSettings: true };
    const { batches } = await this.#query.askLeaders((cluster) => executeQuery(showSeries(pattern), cluster, options));
    for await (const { columns } of batches) {
      if (this.#pacer.isDue) await this.#pacer.pace();
      const [paths = [], aliases, _group, _type, _encoding, _compression, tags, attributes, settings] = columns.map(
        (column) => valuesIn(column),
      );
      yield paths.map((path, row) => ({
        path: String(path),
        alias: aliases?.[row]?.toString(),
        tags: parsePairs(tags?.[row]),
        attributes: parsePairs(attributes?.[row]),
        settings: parsePairs(settings?.[row]),
      }));
    }
  }

  /** Settles only when no write is in flight any more. */
  async apply(changes: readonly SeriesChange[]): Promise<void> {
    for (let from = 0; from < changes.length; from += BATCH_SERIES) {
      this.#query.check();
      const batch = changes.slice(from, from + BATCH_SERIES);
      await forEachConcurrently(batch, batch.length, (change) => this.#write(change));
    }
  }

  async #write(change: SeriesChange): Promise<void> {
    try {
      const { affected } = await this.#numbers.write((id) =>
        this.#cluster.data.write({ kind: "alterSeries", ...change }, id),
      );
      this.changed += affected;
    } catch (error) {
      // A series that was deleted after it was listed needs no change.
      if (!hasCode(error, "PATH_NOT_FOUND")) throw error;
    }
  }
}

function showSeries(text: string): QueryStatement {
  return { kind: "showTimeseries", path: { text, place: NOWHERE }, limit: undefined, offset: 0 };
}

const NO_PAIRS: Pairs = new Map();

function parsePairs(json: unknown): Pairs {
  return typeof json === "string" ? new Map(Object.entries(JSON.parse(json) as Record<string, string>)) : NO_PAIRS;
}
