import { MAX_PATH_LENGTH, plainNode, RingtideError, tagNode } from "@ringtide/common";
import { type SourcedColumn, type TagSet, valuesOfSet } from "@ringtide/query";
import { SAME, type SetInto } from "@ringtide/sql";
import type { SkippedTargets } from "./skipped-targets.ts";
import { namedTwice, requireCount, type Target } from "./targets.ts";

/**
 * The targets of ALIGN BY TAGS. Each tag set gets the device that line protocol would write for its tags, so the
 * targets are known only as the rows arrive.
 */
export class SetTargets {
  /** One for each column, with `*` for the tags' values. It sums up what the column's targets have written. */
  readonly totals: readonly Target[];
  readonly #into: SetInto;
  readonly #skipped: SkippedTargets;

  constructor(into: SetInto, columns: readonly SourcedColumn[], skipped: SkippedTargets) {
    this.#skipped = skipped;
    this.#into = into;
    const { parent, tags, measurements, isAligned } = into;
    const copiesNames = measurements[0] === SAME;
    if (!copiesNames && columns.length > 0) requireCount(measurements.length, columns.length);
    const nodes = tags.map((tag) => ("value" in tag ? tagNode(tag.key, tag.value) : `${plainNode(tag.key)}:*`));
    const device = [...parent, ...nodes].join(".");
    const paths = new Set<string>();
    this.totals = columns.map((column, place) => {
      const measurement = copiesNames ? column.series : (measurements[place] as string);
      const path = `${device}.${measurement}`;
      if (paths.has(path)) throw namedTwice(path);
      paths.add(path);
      const { type } = column;
      return { sourceDevice: undefined, column, place, path, device, measurement, isAligned, type, written: 0 };
    });
  }

  /** Returns a target for each of the columns of `totals`. One whose path is too long is skipped. */
  of(set: TagSet, totals: readonly Target[]): readonly Target[] {
    const device = this.#deviceOf(valuesOfSet(set));
    return totals.map((total) => {
      const { column, place, measurement, isAligned, type } = total;
      const path = `${device}.${measurement}`;
      const target = {
        sourceDevice: set,
        column,
        place,
        path,
        device,
        measurement,
        isAligned,
        type,
        written: 0,
        total,
      };
      if (path.length > MAX_PATH_LENGTH) this.#skipped.add(target, tooLong(path));
      return target;
    });
  }

  #deviceOf(values: readonly string[]): string {
    let device = this.#into.parent.join(".");
    for (const tag of this.#into.tags) {
      const value = "value" in tag ? tag.value : (values[tag.index] ?? "");
      if (value !== "") device += `.${tagNode(tag.key, value)}`;
    }
    return device;
  }
}

function tooLong(path: string): RingtideError {
  const shown = `${path.slice(0, 120)}...${path.slice(-40)}`.toWellFormed();
  return new RingtideError(
    "PATH_INVALID",
    `the INTO target ${shown} has ${path.length} characters, and the limit is ${MAX_PATH_LENGTH}: use a shorter target or fewer keys, or exclude this tag set in WHERE`,
  );
}
