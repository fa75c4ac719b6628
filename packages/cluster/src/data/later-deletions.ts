import { PathPattern, splitPath } from "@ringtide/common";
import type { DeletedPart, SchemaView, Series, TimeRange } from "@ringtide/engine";
import { MAX_TIME, MIN_TIME } from "@ringtide/tsfile";
import type { DeletionRecord } from "../base/deletion-record.ts";
import type { RestoreRules } from "./restore-request.ts";

/** One pattern of a listed deletion. */
export interface Cover extends TimeRange {
  readonly record: DeletionRecord;
  readonly pattern: PathPattern;
  readonly dropsSeries: boolean;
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
  covers = texts.map((text) => ({ record, pattern: new PathPattern(text), dropsSeries, from, to }));
  COVERS.set(record, covers);
  return covers;
}

/** Finds the deletions that would have removed a point if an earlier deletion had not. */
export class LaterDeletions {
  /** By a path at or above all devices that the pattern can match. */
  readonly #byPrefix = new Map<string, Cover[]>();
  readonly #indexes: ReadonlyMap<number, number>;
  readonly #schema: SchemaView;

  constructor(list: readonly DeletionRecord[], { ignored, indexes }: RestoreRules, schema: SchemaView) {
    this.#indexes = new Map(indexes);
    this.#schema = schema;
    if (ignored === "all") return;
    const named = new Set(ignored);
    for (const record of list) {
      if (named.has(record.number)) continue;
      for (const cover of coversOf(record)) {
        const { exactPrefix, isExact } = cover.pattern;
        const prefix = (isExact ? exactPrefix.slice(0, -1) : exactPrefix).join(".");
        const known = this.#byPrefix.get(prefix);
        if (known === undefined) this.#byPrefix.set(prefix, [cover]);
        else known.push(cover);
      }
    }
  }

  /** Returns the later deletions of each series of the part. */
  of(part: DeletedPart): readonly (readonly Cover[])[] {
    const device = splitPath(part.device);
    const near: Cover[] = [];
    for (let length = 0; length <= device.length; length++)
      for (const cover of this.#byPrefix.get(device.slice(0, length).join(".")) ?? [])
        if (this.#isLater(cover.record, part)) near.push(cover);
    return part.series.map((series) => near.filter((cover) => this.#matches(cover, device, series)));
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
