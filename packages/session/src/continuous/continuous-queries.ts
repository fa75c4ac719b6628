import {
  type ContinuousDefinition,
  type ContinuousQuery,
  MAX_CONTINUOUS_SQL_LENGTH,
  type NodeStatus,
  requireFeature,
  requireWritable,
} from "@ringtide/cluster";
import {
  ANY_SITE,
  assert,
  hasCode,
  listed,
  omissionText,
  omittedDefaults,
  Pacer,
  type PathPattern,
  policyOfPath,
  type RequestId,
  RingtideError,
} from "@ringtide/common";
import { distinctNotes, type Note, plainNote, type ResultSet, warningNote } from "@ringtide/query";
import { fixedTargets, levelsOf, type ParsedStatement } from "@ringtide/sql";
import { MAX_TIME, MIN_TIME } from "@ringtide/tsfile";
import { lists, needsToCopy, on } from "../access/needs.ts";
import { type QueryUsage, StoredQueryAccess } from "../access/stored-queries.ts";
import { PatternIndex } from "../into/pattern-index.ts";
import { namedTwice } from "../into/targets.ts";
import type { SessionServiceOptions } from "../options.ts";
import type { StatementRequest } from "../requests.ts";
import type { Session } from "../session.ts";
import { versionedDefinition } from "../stored-texts.ts";
import type { TranslatedQuery } from "../translator.ts";
import { MAX_LISTED } from "../ttl/scope.ts";
import { refuseAmbiguousWindows } from "./ambiguous-windows.ts";
import { Chains } from "./chains.ts";
import { type Definition, Definitions } from "./definition.ts";
import { expiryReaders } from "./expiry-readers.ts";
import { FEEDS_ITSELF, notesOnIntegral } from "./inexactness.ts";
import { QueryRuns } from "./query-runs.ts";
import type { QueryParts, RunParts } from "./run.ts";
import type { Runner } from "./runner.ts";
import { showContinuous } from "./show.ts";
import { type ContinuousState, statesOf } from "./states.ts";
import { tryQuery } from "./trial.ts";
import { lossByTtl, ttlNotesOf } from "./ttl-notes.ts";

/** One TTL may affect hundreds of queries. */
const MAX_TTL_NOTES = 5;
/** Replaces the full notes, which reveal a query's paths, TTLs and intervals. */
const HIDDEN_TTL_NOTE =
  "the TTL change was applied, but a continuous query of another user may now lose rows, or its results may expire with their source: ask an administrator to check it in SHOW CONTINUOUS QUERIES";

/** Creates, drops and lists continuous queries, and runs those assigned to this node. */
export class ContinuousQueries {
  readonly access: StoredQueryAccess<ContinuousQuery>;
  readonly #options: SessionServiceOptions;
  readonly #parts: QueryParts;

  constructor(options: SessionServiceOptions, parts: RunParts, runner: Runner, quotesKeywords: boolean) {
    this.#options = options;
    const definitions = new Definitions({ precision: options.precision, quotesKeywords }, options.translator);
    this.#parts = { ...parts, definitions, chains: new Chains(options, definitions) };
    this.access = new StoredQueryAccess(options.cluster, parts.guard, {
      noun: "continuous query",
      plural: "continuous queries",
      notFound: "CONTINUOUS_QUERY_NOT_FOUND",
      list: () => options.cluster.metaState.continuousQueries,
      pathsOf: (order) => {
        const definition = definitions.of(order);
        return definition instanceof RingtideError ? undefined : textsOf([...definition.reads, ...definition.writes]);
      },
    });
    options.cluster.changes.addReaders(expiryReaders(options, definitions));
    runner.register("continuous query", new QueryRuns(options, this.#parts, runner));
  }

  async create(
    session: Session,
    id: RequestId | undefined,
    { name, ambiguity }: ParsedStatement & { readonly name: string },
    request: StatementRequest,
  ): Promise<{ readonly affected: number; readonly notes: readonly Note[] }> {
    const { cluster } = this.#options;
    const { sql } = request;
    requireLength(sql);
    const hasWholeNames = ambiguity?.hint !== undefined;
    await requireAgreedTime(this.#options);
    const { principal, dialect, zone } = session;
    const created = String(cluster.time.nowTicks());
    const resolvesQuotedNames =
      ambiguity?.hasBackquotedTexts !== true && this.#parts.definitions.needsQuotedNames(sql, zone, dialect);
    const ignoresQuotes = sql.includes("*");
    const typed = {
      name,
      sql,
      dialect: dialect.name,
      zone,
      user: principal.name,
      created,
      ...(hasWholeNames && { hasWholeNames }),
      ...(resolvesQuotedNames && { resolvesQuotedNames }),
      ...(ignoresQuotes && { ignoresQuotes }),
    };
    const order = await versionedDefinition(cluster, typed, false);
    const definition = this.#parts.definitions.of(order);
    if (definition instanceof RingtideError) throw definition;
    assert(definition.translated === undefined, "a query without a database is SQL");
    const { schedule, statement } = definition;
    const twice = fixedTargets(statement.body.into).find((path, at, all) => all.indexOf(path) < at);
    if (twice !== undefined) throw namedTwice(twice);
    if (schedule.rangeOf(schedule.first).start < MIN_TIME || schedule.first > MAX_TIME)
      throw new RingtideError(
        "TIME_OUT_OF_RANGE",
        "the first run would read timestamps outside the signed 64-bit range",
      );
    refuseAmbiguousWindows(definition, sql, { zone, precision: this.#options.precision });
    // Catch up, or a query that was just created through another node would be missed.
    await cluster.coordinator.catchUpMetaForWrite();
    const { chains } = this.#parts;
    await chains.follow();
    const inexactness = definition.inexactness ?? (chains.feedsItself(definition, name) ? FEEDS_ITSELF : undefined);
    const chainNotes = this.#notesOnChains(session, definition, name);
    const salt = this.#parts.guard.saltOf(principal);
    const { affected } = await cluster.coordinator.writeMeta(id, { kind: "createContinuousQuery", order, salt });
    const notes = [
      ...(inexactness === undefined ? [] : [warningNote(`continuous query ${name} ${inexactness}`)]),
      ...(await tryQuery(this.#options, this.#parts, { session, request, definition })),
      ...distinctNotes(levelsOf(statement.body.select).flatMap(notesOnIntegral).map(plainNote)),
      ...chainNotes.map(plainNote),
      ...ttlNotesOf(`continuous query ${name}`, definition, chains, cluster).map(plainNote),
    ];
    return { affected, notes };
  }

  /** Creates a query in InfluxQL, unless it exists with the same text. Returns warnings. */
  async createTranslated(
    { principal }: Pick<Session, "principal">,
    asked: Required<Pick<ContinuousDefinition, "name" | "database" | "sql">>,
  ): Promise<readonly string[]> {
    const { cluster } = this.#options;
    const { definitions, chains, guard } = this.#parts;
    const { name, sql } = asked;
    requireLength(sql);
    requireWritable(cluster.metaState);
    await requireAgreedTime(this.#options);
    const created = String(cluster.time.nowTicks());
    const order = { ...asked, dialect: "influxql", zone: "UTC", user: principal.name, created };
    const definition = definitions.of(order);
    if (definition instanceof RingtideError) throw definition;
    assert(definition.translated !== undefined, "a query with a database is InfluxQL");
    const { targets } = definition.translated;
    await guard.require(
      principal,
      [
        { privilege: "CREATE_CONTINUOUS_QUERY" },
        ...lists(sourcesToRead(definition.translated)),
        ...on("INSERT_TIMESERIES", targets),
      ],
      sql,
    );
    try {
      const salt = this.#parts.guard.saltOf(principal);
      await cluster.coordinator.writeMeta(undefined, { kind: "createContinuousQuery", order, salt });
    } catch (error) {
      if (!hasCode(error, "CONTINUOUS_QUERY_EXISTS")) throw error;
      await cluster.coordinator.catchUpMetaForWrite();
      const existing = cluster.metaState.continuousQueries.find((query) => query.order.name === name);
      if (existing?.order.sql !== sql || existing.isOrphan === true)
        throw new RingtideError(error.code, "continuous query already exists");
    }
    const loss = lossByTtl(definition, chains, cluster);
    return loss === undefined ? [] : [`continuous query ${name} ${loss}`];
  }

  #notesOnChains(session: Session, { reads, writes }: Definition, name: string): readonly string[] {
    const [sources, rivals] = [reads, writes].map((patterns) => {
      const others = this.#parts.chains.writersOf(patterns).filter(({ order }) => order.name !== name);
      return listed([...new Set(others.map((query) => this.#nameFor(session, query)))], MAX_LISTED);
    });
    return [
      ...(sources ? [`its runs wait until continuous query ${sources} has written their sources`] : []),
      ...(rivals
        ? [`continuous query ${rivals} may write to the same series: the later write replaces the earlier one`]
        : []),
    ];
  }

  /** Returns notes on how a changed TTL on `path` affects continuous queries. */
  async notesOnTtl(session: Session, path: string): Promise<readonly string[]> {
    const { cluster, clock } = this.#options;
    const pacer = new Pacer(clock);
    const { chains } = this.#parts;
    await chains.follow();
    const notes = new Set<string>();
    for (const query of cluster.metaState.continuousQueries) {
      if (pacer.isDue) await pacer.pace();
      const definition = this.#parts.definitions.of(query.order);
      if (definition instanceof RingtideError) continue;
      const found = ttlNotesOf(`continuous query ${query.order.name}`, definition, chains, cluster, path);
      for (const note of found) notes.add(this.access.maySee(session, query) ? note : HIDDEN_TTL_NOTE);
    }
    const more = notes.size - MAX_TTL_NOTES;
    const rest = more > 0 ? [`${more} more such notes on continuous queries are omitted`] : [];
    return [...notes.values().take(MAX_TTL_NOTES), ...rest];
  }

  /** Names the queries that read points which were deleted at or below these paths. */
  async notesOnDeletion(
    session: Session,
    paths: readonly PathPattern[],
    mayBeTrim: boolean,
  ): Promise<readonly string[]> {
    const { cluster, clock } = this.#options;
    const pacer = new Pacer(clock);
    const deleted = new PatternIndex<true>();
    for (const { nodes } of paths)
      for (const below of [[], ["*"], ["**", "*"]]) deleted.add([...nodes, ...below], true);
    const names = new Set<string>();
    for (const query of cluster.metaState.continuousQueries) {
      if (pacer.isDue) await pacer.pace();
      const definition = this.#parts.definitions.of(query.order);
      if (definition instanceof RingtideError || deleted.overlapping(definition.reads).size === 0) continue;
      names.add(this.access.maySee(session, query) ? query.order.name : "those of other users");
    }
    if (names.size === 0) return [];
    return [
      `continuous queries read these series (${listed(Array.from(names), MAX_LISTED)}): ${mayBeTrim ? "if the deletion has left a series no earlier point, or covers a past range of 25 days or more, they keep their results, and otherwise they" : "they"} recompute the affected windows, unless those are final`,
    ];
  }

  /** Queues a repair of the windows that overlap a range. */
  async refresh(
    session: Session,
    id: RequestId | undefined,
    { name, from, to }: { readonly name: string; readonly from: bigint; readonly to: bigint },
    sql: string,
  ): Promise<{ readonly affected: number; readonly notes: readonly Note[] }> {
    const { cluster } = this.#options;
    const { chains, definitions } = this.#parts;
    if (from >= to) throw new RingtideError("SQL_SEMANTIC", "the range to refresh is empty: FROM must be before TO");
    const { order } = await this.#requireToRepair(session, name, sql);
    const definition = definitions.of(order);
    if (definition instanceof RingtideError) throw definition;
    await chains.follow();
    const inexactness = definition.inexactness ?? (chains.feedsItself(definition) ? FEEDS_ITSELF : undefined);
    if (inexactness !== undefined)
      throw new RingtideError(
        "SQL_SEMANTIC",
        `continuous query ${name} cannot be refreshed, because it ${inexactness}`,
      );
    const command = { kind: "refreshQuery", name, created: order.created, from: String(from), to: String(to) } as const;
    const { affected } = await cluster.coordinator.writeMeta(id, command);
    const note = "the windows are recomputed in the background: SHOW CONTINUOUS QUERIES has a note until they are done";
    return { affected, notes: [plainNote(note)] };
  }

  async alter(
    session: Session,
    id: RequestId | undefined,
    name: string,
    repairs: boolean,
    sql: string,
  ): Promise<number> {
    const { created } = (await this.#requireToRepair(session, name, sql)).order;
    const command = { kind: "alterQuery", name, created, repairs } as const;
    return (await this.#options.cluster.coordinator.writeMeta(id, command)).affected;
  }

  async #requireToRepair(session: Session, name: string, sql: string): Promise<ContinuousQuery> {
    const query = await this.access.requireManage(session, name, sql);
    if (query === undefined)
      throw new RingtideError("CONTINUOUS_QUERY_NOT_FOUND", `there is no continuous query ${name}`);
    await requireFeature(this.#options.cluster, "repairedQueries", "continuous queries can be refreshed and altered");
    return query;
  }

  drop(session: Session, id: RequestId | undefined, name: string, sql: string): Promise<number> {
    return this.access.drop(session, id, { kind: "dropContinuousQuery", name }, sql);
  }

  async show(session: Session): Promise<ResultSet> {
    const { cluster, precision } = this.#options;
    const { metaState } = cluster;
    const asksNodes = session.dialect.name === "ringtide" && metaState.continuousQueries.length > 0;
    const states = await this.states(asksNodes ? (await cluster.clusterStatus()).values() : []);
    const seen = new Set(this.visibleTo(session).map(({ name }) => name));
    const shown = states.filter(({ name }) => seen.has(name));
    const omissions = shown.flatMap(({ name, definition }) =>
      omittedDefaults(textsOf(definition?.reads ?? []), metaState.policies.map).map(
        (omission) => `continuous query ${name} misses new points: ${omissionText(omission)}`,
      ),
    );
    const rows = showContinuous(shown, session, precision, (query) => this.#nameFor(session, query));
    const notes = omissions.length === 0 ? [] : [listed(omissions, MAX_LISTED)];
    const named = (test: (state: ContinuousState) => boolean) =>
      listed(
        shown.filter(test).map(({ name }) => name),
        MAX_LISTED,
      );
    const refreshing = named(({ isRefreshing }) => isRefreshing);
    if (refreshing !== "") notes.push(`REFRESH is not done yet for ${refreshing}`);
    const unrepairing = named(({ withoutRepair }) => withoutRepair);
    if (unrepairing !== "") notes.push(`WITHOUT REPAIR is set for ${unrepairing}`);
    return { ...rows, notes: [...notes, ...this.access.notesOnHidden(session)].map(plainNote) };
  }

  /** Returns the patterns that each query reads and writes. */
  paths(): readonly {
    readonly query: ContinuousQuery;
    readonly reads: readonly string[];
    readonly writes: readonly string[];
  }[] {
    return this.#options.cluster.metaState.continuousQueries.flatMap((query) => {
      const definition = this.#parts.definitions.of(query.order);
      if (definition instanceof RingtideError) return [];
      return { query, reads: textsOf(definition.reads), writes: textsOf(definition.writes) };
    });
  }

  /** Throws if this node cannot parse the query. */
  usageOf({ order }: ContinuousQuery): QueryUsage {
    const definition = this.#parts.definitions.of(order);
    if (definition instanceof RingtideError) throw definition;
    const needs =
      definition.translated === undefined
        ? needsToCopy(definition.statement.body)
        : [...lists(sourcesToRead(definition.translated)), ...on("INSERT_TIMESERIES", definition.translated.targets)];
    return { needs, reads: textsOf(definition.reads), writes: textsOf(definition.writes) };
  }

  /** Returns the queries that the user may see, in order of creation. */
  visibleTo(session: Session): readonly ContinuousDefinition[] {
    const { continuousQueries } = this.#options.cluster.metaState;
    return continuousQueries.filter((query) => this.access.maySee(session, query)).map(({ order }) => order);
  }

  #nameFor(session: Session, query: ContinuousQuery): string {
    return this.access.maySee(session, query) ? query.order.name : "(of another user)";
  }

  /** Returns the state of all queries, from this node's meta state and the progress in the nodes' `statuses`. */
  states(statuses: Iterable<NodeStatus | undefined>): Promise<readonly ContinuousState[]> {
    return statesOf(this.#options, this.#parts, statuses);
  }
}

function textsOf(patterns: Definition["reads"]): readonly string[] {
  return patterns.map((nodes) => nodes.join("."));
}

export async function requireAgreedTime({ cluster }: SessionServiceOptions): Promise<void> {
  await cluster.time.known;
  if (cluster.time.agreedMs === undefined)
    throw new RingtideError("NO_LEADER", "this node has not yet received the time from a majority of the nodes");
}

export function requireLength(sql: string, what = "continuous query"): void {
  if (sql.length > MAX_CONTINUOUS_SQL_LENGTH)
    throw new RingtideError(
      "SQL_SEMANTIC",
      `the ${what} has ${sql.length} characters, but at most ${MAX_CONTINUOUS_SQL_LENGTH} are allowed: use wildcards`,
    );
}

/** Where sites have the database, a user may have privileges only on them, and each run checks those. */
function sourcesToRead(translated: TranslatedQuery): readonly string[] {
  const databaseOf = (path: string): string => policyOfPath(path).database;
  const ofSites = new Set(translated.siteSources().map((one) => databaseOf(`root${one.slice(ANY_SITE.length)}`)));
  return translated.sources().map((path) => (ofSites.has(databaseOf(path)) ? "root" : path));
}
