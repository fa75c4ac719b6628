import type { AppliedMark, DeletionMark, Series } from "../api.ts";
import type { Match } from "../schema/matched-series.ts";
import type { SeriesIds } from "../sources/source.ts";

/** A device from which an undoable deletion has removed points or series. */
export interface MarkedDevice {
  readonly id: number;
  readonly slot: number;
  readonly path: string;
  readonly isAligned: boolean;
  /** The dropped device that had the same path. */
  readonly earlier: MarkedDevice | undefined;
  /** Its series before the deletions, oldest state first. */
  readonly versions: (() => readonly Series[])[];
  /** The ids of the series in the last version. */
  seriesIds: SeriesIds;
}

/** The undoable deletions since the last FLUSH. The checkpoint saves what they removed to the trash. */
export class MarkedDeletions {
  /** In log order. */
  readonly marks: AppliedMark[] = [];
  readonly devices = new Map<number, MarkedDevice>();
  readonly newestByPath = new Map<string, MarkedDevice>();

  /** Call it before the deletion changes the schema. */
  add(
    { number, name }: DeletionMark,
    index: number,
    matched: readonly Match[],
    dropsSeries: boolean,
    nextSeriesId: number,
  ): void {
    this.marks.push({ number, name, index, dropsSeries, devices: matched.length, nextSeriesId });
    for (const { device } of matched) {
      const { id, slot, path, isAligned, seriesIds } = device;
      const known = this.devices.get(id);
      if (known === undefined) {
        const earlier = this.newestByPath.get(path);
        const marked = { id, slot, path, isAligned, earlier, versions: [device.captureSeries()], seriesIds };
        this.devices.set(id, marked);
        this.newestByPath.set(path, marked);
      } else if (dropsSeries || known.seriesIds !== seriesIds) {
        known.versions.push(device.captureSeries());
        known.seriesIds = seriesIds;
      }
    }
  }
}
