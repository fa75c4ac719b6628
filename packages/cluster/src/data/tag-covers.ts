import {
  type DeletedPart,
  devicePairsOf,
  hasDevicePairs,
  type Pairs,
  type SchemaView,
  type Series,
  type SeriesFilter,
  type TagTest,
  withInherited,
  withoutInherited,
} from "@ringtide/engine";
import type { ListedDeletions } from "../base/deletion-record.ts";
import type { FilterOptions } from "./filtered-deletions.ts";
import type { RestoreRequest } from "./restore-request.ts";

/** A series as a deletion has found it. */
interface Match {
  readonly number: number;
  readonly series: Series;
}

interface TagDeletion {
  readonly number: number;
  readonly filter: SeriesFilter;
  /** Tests whether its path includes a series of the examined device. */
  readonly reaches: (series: Series) => boolean;
}

/** Decides whether a later deletion by tag would have matched a series if the undone deletions had never run. */
export class TagCovers {
  /** The deletions that had to be judged by stored tags, because their matches are unknown or do not decide. */
  readonly guessed = new Set<number>();
  readonly #schema: SchemaView;
  readonly #deletions: ListedDeletions;
  readonly #options: FilterOptions;
  readonly #resolved: ReadonlySet<number>;
  readonly #nextSeriesIds: ReadonlyMap<number, number>;
  readonly #byDevice: ReadonlyMap<string, readonly DeletedPart[]>;
  /** By the series' path, in log order. */
  readonly #matches: ReadonlyMap<string, readonly Match[]>;
  readonly #tests = new Map<string, TagTest>();
  readonly #currentSeries = new Map<string, readonly Series[]>();

  constructor(schema: SchemaView, deletions: ListedDeletions, options: FilterOptions, request: RestoreRequest) {
    const matches = request.matches
      .toSorted((a, b) => a.index - b.index)
      .flatMap(({ number, series: all }) => all.map((series) => ({ number, series })));
    this.#schema = schema;
    this.#deletions = deletions;
    this.#options = options;
    this.#resolved = new Set(request.resolved);
    this.#nextSeriesIds = new Map(request.nextSeriesIds);
    this.#byDevice = Map.groupBy(request.matches, ({ device }) => device);
    this.#matches = Map.groupBy(matches, ({ series }) => pathOf(series));
  }

  isResolved(number: number): boolean {
    return this.#resolved.has(number);
  }

  /** `deleted` is the series as the undone deletion has found it. */
  async covers(deleted: Match, deletion: TagDeletion): Promise<boolean> {
    const { number, filter } = deletion;
    const { series } = deleted;
    const current = this.#schema.find(series.device, series.measurement);
    if (!this.isResolved(number)) return this.#guess(series, current, number, filter);
    const history = [
      deleted,
      ...(this.#matches.get(pathOf(series)) ?? []).filter((one) => one.number > deleted.number),
    ];
    const hit = history.find((one) => one.number === number)?.series;
    const drop = history.findLast((one) => one.number < number && this.#dropsSeries(one.number));
    const successor = history.find((one) => one.number > number)?.series ?? current;
    const hasExisted = successor !== undefined && (successor.id === series.id || this.#isOlder(successor, number));
    const found = hit ?? (hasExisted ? successor : undefined);
    if (found === undefined) {
      const isCovered = await this.#coversDropped(drop ?? deleted, deletion);
      if (isCovered && (await this.#hasLostTags(series.device, deletion))) this.guessed.add(number);
      return isCovered;
    }
    const wasHit = hit !== undefined;
    if (drop === undefined || this.#deletions.find(drop.number)?.isUndone) return wasHit;
    // A writer has created the series again without its stored tags. They decide, unless it was retagged since.
    const isRetagged = (await this.#passes(filter, found)) !== wasHit;
    return isRetagged ? wasHit : this.#passes(filter, withFormerTags(found, drop.series));
  }

  /** Keeps the points deleted if the former or the current tags pass. UNDO … INTO can still restore them. */
  async #guess(former: Series, current: Series | undefined, number: number, filter: SeriesFilter): Promise<boolean> {
    const hasSurvived = current?.id === former.id;
    // A series that still has its id has survived every drop, whatever its tags are now.
    if (hasSurvived && this.#dropsSeries(number)) return false;
    if ((former.tags ?? current?.tags) !== undefined) this.guessed.add(number);
    if (await this.#passes(filter, former)) return true;
    return current !== undefined && this.#passes(filter, hasSurvived ? current : withFormerTags(current, former));
  }

  /** A dropped series would have followed its device, whose other series show the tags at that deletion. */
  async #coversDropped(drop: Match, { number, filter, reaches }: TagDeletion): Promise<boolean> {
    const { series } = drop;
    const current = this.#seriesOf(series.device);
    const hit = this.#byDevice.get(series.device)?.find((part) => part.number === number)?.series[0];
    const sibling = hit ?? current.find((one) => this.#isOlder(one, number));
    if (sibling === undefined || ![series, sibling].some(hasDevicePairs)) return this.#passes(filter, series);
    const former = devicePairsOf(series);
    // A device that writers have created again would have kept its former tags.
    const hasOutlived = [sibling, ...current.slice(0, 1)].some((one) => this.#isOlder(one, drop.number));
    const later = new Map([...(hasOutlived ? [] : former), ...devicePairsOf(sibling)]);
    const passesWith = (one: Series, pairs: Pairs): Promise<boolean> =>
      this.#passes(filter, withInherited(withoutInherited(one, pairs), pairs));
    if (hit !== undefined) return passesWith(series, later);

    // The device may have been retagged before or after the deletion. A spared series rules out the tags that it passes with.
    const spared = hasOutlived ? current.find((one) => this.#isOlder(one, number) && reaches(one)) : undefined;
    const all = new Set<boolean>();
    const possible = new Set<boolean>();
    for (const pairs of [former, later]) {
      const passes = await passesWith(series, pairs);
      all.add(passes);
      if (spared === undefined || !(await passesWith(spared, pairs))) possible.add(passes);
    }
    if (possible.size === 1) return possible.has(true);
    this.guessed.add(number);
    return all.has(true);
  }

  /** True if the deletion spared the device because of tags that its series no longer have. */
  async #hasLostTags(device: string, { number, filter, reaches }: TagDeletion): Promise<boolean> {
    if (this.#byDevice.get(device)?.some((part) => part.number === number)) return false;
    const spared = this.#seriesOf(device).find((one) => this.#isOlder(one, number) && reaches(one));
    return spared !== undefined && (await this.#passes(filter, spared));
  }

  #seriesOf(device: string): readonly Series[] {
    const series = this.#currentSeries.get(device) ?? this.#schema.ofDevice(device);
    this.#currentSeries.set(device, series);
    return series;
  }

  /** True if the series was created before that deletion. */
  #isOlder({ id }: Series, number: number): boolean {
    return id < (this.#nextSeriesIds.get(number) ?? 0);
  }

  #dropsSeries(number: number): boolean {
    return this.#deletions.find(number)?.target.kind !== "points";
  }

  async #passes({ condition }: SeriesFilter, series: Series): Promise<boolean> {
    const test = this.#tests.get(condition) ?? this.#options.compileTagTest(condition);
    this.#tests.set(condition, test);
    return (await test([series])).has(series);
  }
}

function pathOf({ device, measurement }: Series): string {
  return `${device}.${measurement}`;
}

function withFormerTags(series: Series, former: Series): Series {
  return { ...series, tags: new Map([...(former.tags ?? []), ...(series.tags ?? [])]) };
}
