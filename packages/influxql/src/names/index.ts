import { ByteCache, type Clock, Pacer, RingtideError } from "@ringtide/common";
import type { Caller } from "@ringtide/session";
import { DEVICE_TAG } from "@ringtide/sql";
import type { MeasurementSource, Pattern } from "../ast.ts";
import type { Context, Measurement, Names } from "../context.ts";
import { matcherOf } from "../syntax/patterns.ts";
import { type PolicyName, type PolicyScope, pathsOf, policyName } from "./databases.ts";
import { withOtherClusters } from "./other-clusters.ts";
import { byMeasurement, MeasurementReader, summaryRows } from "./summary.ts";

/** Returns the key that stands for an InfluxQL tag in a query. */
export function tagKeyOf(name: string): string {
  return name === "device" ? DEVICE_TAG : name;
}

type NamesScope = Pick<Context, "database" | "policy" | "query">;

interface NamesRequest extends NamesScope {
  readonly user: string;
  /** The number of changes to users, policies, sites and types that this node knows. No answer is reused after a change. */
  readonly accessChanges: () => number;
  /** The wall time at which the newest listed deletion began, on any node. */
  readonly lastDeletionMs?: number | undefined;
}

const KEEP_MS = 10_000;
/** A deletion is listed before it is applied, so names that were read shortly afterward may be outdated too. */
const AFTER_DELETION_MS = 20_000 + KEEP_MS;
const CACHE_BYTES = 8 << 20;
/** The memory of a tag or field, excluding its characters. */
const NAME_BYTES = 128;
/** A statement keeps the names of all its sources, and each pattern in FROM may match all measurements again. */
const MAX_STATEMENT_BYTES = 128 << 20;

interface Kept {
  readonly askedAtMs: number;
  readonly scope: PolicyScope;
  readonly measurement?: Measurement;
}

/** The names that users have recently asked for. A node has one. */
export class NamesCache {
  readonly #clock: Clock;
  #kept = new ByteCache<Kept>(CACHE_BYTES);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Running statements keep the former cache, so that they cannot add outdated names to the new one. */
  clear(): void {
    this.#kept = new ByteCache<Kept>(CACHE_BYTES);
  }

  namesFor(request: NamesRequest): Names {
    return new RequestNames(request, this.#clock, this.#kept);
  }

  /** Returns the names that a client may see. */
  namesOf({ node, principal }: Caller, { database, policy, query }: NamesScope): Names {
    const { metaState } = node.cluster;
    return this.namesFor({
      database,
      policy,
      query,
      user: principal.name,
      accessChanges: () =>
        metaState.access.changes + metaState.policies.changes + metaState.databases.changes + metaState.widenings,
      lastDeletionMs: metaState.deletions.list.at(-1)?.atMs,
    });
  }
}

class RequestNames implements Names {
  readonly #request: NamesRequest;
  readonly #clock: Clock;
  readonly #kept: ByteCache<Kept>;
  readonly #pacer: Pacer;
  /** Compiling takes longer than matching, and a list of names is matched in chunks. */
  readonly #matchers = new Map<string, (name: string) => boolean>();
  #bytes = 0;
  #mayReuse = true;
  #hasReused = false;

  constructor(request: NamesRequest, clock: Clock, kept: ByteCache<Kept>) {
    this.#request = request;
    this.#clock = clock;
    this.#kept = kept;
    this.#pacer = new Pacer(clock);
  }

  cached(source: MeasurementSource, expected: readonly string[] | undefined): Measurement | undefined {
    if (!this.#mayReuse) return undefined;
    const { lastDeletionMs } = this.#request;
    if (lastDeletionMs !== undefined && this.#clock.wallMs() - lastDeletionMs < AFTER_DELETION_MS) return undefined;
    const { key } = this.#keysOf(source);
    const known = key === undefined ? undefined : this.#recent(key)?.measurement;
    if (known === undefined || !expected?.every((one) => known.tags.has(one) || known.fields.has(one)))
      return undefined;
    this.#hasReused = true;
    return known;
  }

  stopReusing(): boolean {
    const hadReused = this.#hasReused;
    this.#mayReuse = false;
    this.#hasReused = false;
    return hadReused;
  }

  #keysOf(source: MeasurementSource): { name: PolicyName; policyKey: string; key: string | undefined } {
    const { user, accessChanges, database, policy } = this.#request;
    const name = policyName(source.database || database, source.policy || policy);
    const policyKey = JSON.stringify([user, accessChanges(), name.database, name.policy]);
    return { name, policyKey, key: typeof source.name === "string" ? `${policyKey} ${source.name}` : undefined };
  }

  #recent(key: string): Kept | undefined {
    const kept = this.#kept.get(key);
    return kept !== undefined && this.#clock.monotonicMs() - kept.askedAtMs < KEEP_MS ? kept : undefined;
  }

  async measurements(source: MeasurementSource, expected?: readonly string[]): Promise<readonly Measurement[]> {
    const known = this.cached(source, expected);
    if (known !== undefined) return [known];
    const { query } = this.#request;
    const { name, policyKey, key } = this.#keysOf(source);
    const askedAtMs = this.#clock.monotonicMs();
    // Listing the databases takes a round trip to the meta leader, so it is repeated only to explain an empty answer.
    let scope = this.#recent(policyKey)?.scope ?? { paths: [] };
    let found = await this.#read(scope.paths, source.name);
    if (found.length === 0) {
      const before = scope.paths.join();
      scope = await pathsOf(query, name);
      this.#kept.put(policyKey, { askedAtMs, scope }, 2 * scope.paths.join().length);
      if (scope.paths.join() !== before) found = await this.#read(scope.paths, source.name);
    }
    if ((scope.undecidedSites ?? scope.sourceTrees) !== undefined)
      found = await Array.fromAsync(found, (one) => withOtherClusters(one, scope, query));
    const [measurement] = found;
    if (key !== undefined && measurement === undefined) this.#kept.delete(key);
    else if (key !== undefined && measurement !== undefined)
      this.#kept.put(key, { askedAtMs, scope, measurement }, bytesOf(measurement));
    return found;
  }

  async #read(databases: readonly string[], name: string | Pattern): Promise<readonly Measurement[]> {
    const measurements = typeof name === "string" ? [name] : undefined;
    const reader = new MeasurementReader();
    const found: Measurement[] = [];
    for await (const some of byMeasurement(
      summaryRows(this.#request.query, { of: "names", databases, measurements }),
    )) {
      const matches = typeof name === "string" ? undefined : await this.matching(name, new Map(some).keys());
      for (const [own, rows] of some) if (matches?.has(own) ?? true) found.push(reader.read(own, rows));
    }
    for (const measurement of found) this.#bytes += 4 * NAME_BYTES + bytesOf(measurement);
    if (this.#bytes <= MAX_STATEMENT_BYTES) return found;
    throw new RingtideError("QUERY_TOO_LARGE", "FROM matches too many measurements: use fewer or narrower patterns");
  }

  async matching(pattern: Pattern, names: Iterable<string>): Promise<ReadonlySet<string>> {
    const all = Array.from(names);
    const found = new Set<string>();
    for (const source of pattern.parts ?? [pattern.source]) {
      const matches = this.#matchers.get(source) ?? matcherOf({ source });
      this.#matchers.set(source, matches);
      for (const name of all) {
        if (!found.has(name) && matches(name)) found.add(name);
        if (this.#pacer.isDue) await this.#pacer.pace();
      }
      await this.#pacer.pace();
    }
    // The parts find the names in another order.
    return new Set(all.filter((name) => found.has(name)));
  }
}

function bytesOf({ tags, fields }: Measurement): number {
  return [...tags, ...fields.keys()].reduce((bytes, name) => bytes + NAME_BYTES + 4 * name.length, 0);
}
