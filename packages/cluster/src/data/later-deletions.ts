import { PathPattern, splitPath } from "@ringtide/common";
import type { DeletedPart, ReplicaStorage, SchemaView, Series, SeriesFilter, TimeRange } from "@ringtide/engine";
import { rangeFinder, timeRangeOf } from "@ringtide/engine";
import { MAX_TIME, MIN_TIME } from "@ringtide/tsfile";
import type { DeletionRecord, ListedDeletions } from "../base/deletion-record.ts";
import { type FilterOptions, scopeTestOf } from "./filtered-deletions.ts";
import type { RestoreRequest } from "./restore-request.ts";
import { TagCovers } from "./tag-covers.ts";

/** One pattern of a listed deletion. */
export interface Cover extends TimeRange {
  readonly record: DeletionRecord;
  readonly pattern: PathPattern;
  readonly dropsSeries: boolean;
  /** Set if the deletion has only some of the times between `from` and `to`. */
  readonly rangesOf: ((device: string) => readonly TimeRange[]) | undefined;
  readonly filter: SeriesFilter | undefined;
  readonly isInScope: (series: Series) => boolean;
}

export interface CoverHost {
  readonly storage: () => ReplicaStorage;
  readonly options: FilterOptions;
  readonly metaState: { readonly deletions: ListedDeletions; expiresSeries(device: string): boolean };
}

/** Saves parsing up to 10,000 records for each request. */
const COVERS = new WeakMap<DeletionRecord, readonly Cover[]>();

function coversOf(record: DeletionRecord): readonly Cover[] {
  const { target } = record;
  if (target.kind === "ttl") return [];
  let covers = COVERS.get(record);
  if (covers !== undefined) return covers;
  const dropsSeries = target.kind !== "points";
  const from = dropsSeries ? MIN_TIME : BigInt(target.from);
  const to = dropsSeries ? MAX_TIME : BigInt(target.to);
  const texts = target.kind === "database" ? [target.path] : target.patterns;
  const filter = target.kind === "database" ? undefined : target.filter;
  const isInScope = scopeTestOf(filter);
  const rangesOf = target.kind === "points" && target.times !== undefined ? rangeFinder(target.times) : undefined;
  covers = texts.map((text) => ({
    record,
    pattern: PathPattern.fromLog(text),
    dropsSeries,
    rangesOf,
    from,
    to,
    filter,
    isInScope,
  }));
  COVERS.set(record, covers);
  return covers;
}

/** Returns a function that replaces a cover of several ranges with one for each range that overlaps the part. */
function rangeSplitter({ device, block }: DeletedPart): (cover: Cover) => readonly Cover[] {
  const known = new Map<Cover, readonly Cover[]>();
  return (cover) => {
    if (cover.rangesOf === undefined || block === undefined) return [cover];
    let covers = known.get(cover);
    if (covers !== undefined) return covers;
    const { from, to } = timeRangeOf(block);
    const overlapping = cover.rangesOf(device).filter((range) => range.from <= to && range.to >= from);
    covers = overlapping.map((range) => ({ ...cover, ...range }));
    known.set(cover, covers);
    return covers;
  };
}

/** Finds the deletions that would have removed a point if an earlier deletion had not. */
export class LaterDeletions {
  /** By a path at or above all devices that the pattern can match. */
  readonly #byPrefix = new Map<string, Cover[]>();
  readonly #indexes: ReadonlyMap<number, number>;
  readonly #schema: SchemaView;
  readonly #host: CoverHost;
  readonly #ignored: ReadonlySet<number>;
  readonly #tags: TagCovers;

  constructor(host: CoverHost, request: RestoreRequest) {
    const { ignored, indexes } = request;
    this.#indexes = new Map(indexes);
    this.#schema = host.storage().schema;
    this.#host = host;
    this.#tags = new TagCovers(this.#schema, host.metaState.deletions, host.options, request);
    this.#ignored = new Set(ignored === "all" ? [] : ignored);
    if (ignored === "all") return;
    for (const record of host.metaState.deletions.list) {
      for (const cover of coversOf(record)) {
        // An ignored drop covers nothing, but it can explain why a series has lost its id.
        if (this.#ignored.has(record.number) && !cover.dropsSeries) continue;
        const { exactPrefix, isExact } = cover.pattern;
        const prefix = (isExact ? exactPrefix.slice(0, -1) : exactPrefix).join(".");
        const known = this.#byPrefix.get(prefix);
        if (known === undefined) this.#byPrefix.set(prefix, [cover]);
        else known.push(cover);
      }
    }
  }

  /** Returns the later deletions of each series of the part. */
  async of(part: DeletedPart): Promise<readonly (readonly Cover[])[]> {
    const device = splitPath(part.device);
    const near: Cover[] = [];
    for (let length = 0; length <= device.length; length++)
      for (const cover of this.#byPrefix.get(device.slice(0, length).join(".")) ?? [])
        if (this.#isLater(cover.record, part)) near.push(cover);
    const rangesOf = rangeSplitter(part);
    const all: (readonly Cover[])[] = [];
    for (const series of part.series) {
      const possible = near.filter((cover) => this.#matches(cover, device, series) && cover.isInScope(series));
      all.push(possible.length === 0 ? [] : (await this.#select(possible, part, device, series)).flatMap(rangesOf));
    }
    return all;
  }

  /** Says which of the deletions so far may have been judged wrongly. */
  get problems(): readonly string[] {
    return Array.from(this.#tags.guessed)
      .filter((number) => !this.#ignored.has(number))
      .map(
        (number) =>
          `the tags that some series had at deletion ${number} are not known, so their former and current tags were tested`,
      );
  }

  /** Returns those of the possible covers that apply to the series. */
  async #select(
    possible: readonly Cover[],
    part: DeletedPart,
    device: readonly string[],
    series: Series,
  ): Promise<readonly Cover[]> {
    const deleted = { number: part.number, series };
    const covers: Cover[] = [];
    for (const cover of possible) {
      const { filter, record } = cover;
      const reaches = (other: Series): boolean => this.#matches(cover, device, other) && cover.isInScope(other);
      if (filter === undefined || (await this.#tags.covers(deleted, { number: record.number, filter, reaches })))
        covers.push(cover);
    }
    // If nothing else explains that the series was dropped, it had other tags at the time of a drop by tag.
    if (!covers.some(({ dropsSeries }) => dropsSeries) && this.#needsLaterDrop(part, series))
      covers.push(
        ...possible.filter(({ dropsSeries, record }) => dropsSeries && !this.#tags.isResolved(record.number)),
      );
    return covers.filter(({ record }) => !this.#ignored.has(record.number));
  }

  /** True if the series is gone, and neither the part's own deletion nor expiry can have removed it. */
  #needsLaterDrop({ number }: DeletedPart, { id, device, measurement, tags }: Series): boolean {
    const { metaState } = this.#host;
    if (this.#schema.find(device, measurement)?.id === id) return false;
    if (metaState.deletions.find(number)?.target.kind !== "points") return false;
    return (tags?.size ?? 0) > 0 || !metaState.expiresSeries(device);
  }

  #isLater({ number }: DeletionRecord, part: DeletedPart): boolean {
    const index = this.#indexes.get(number);
    return index === undefined ? number > part.number : index > part.index;
  }

  /** The series' properties at the time of the later deletion are unknown, so its former and current ones both count. */
  #matches({ record: { target }, pattern }: Cover, device: readonly string[], series: Series): boolean {
    if (target.kind === "template")
      return (
        series.template !== undefined &&
        series.template === (target.template ?? series.template) &&
        pattern.matchesPrefixOf(device)
      );
    if (pattern.matchesPrefixOf([...device, series.measurement])) return true;
    if (!("aliasesCount" in target && target.aliasesCount)) return false;
    const name = pattern.nodes.at(-1) ?? "";
    const isAlias = name === series.alias || name === this.#schema.find(series.device, series.measurement)?.alias;
    return isAlias && pattern.matches([...device, name]);
  }
}
