import type { SeriesDefinition } from "@ringtide/engine";
import { type SeriesType, typedAs } from "@ringtide/tsfile";

/** A series that each device of a template gets. */
export interface TemplateSeries {
  readonly measurement: string;
  readonly type: SeriesType;
  readonly encoding: string;
  readonly compression: string;
}

export interface Template {
  readonly name: string;
  readonly isAligned: boolean;
  readonly series: readonly TemplateSeries[];
}

/** The series of a device that uses the template. */
export function definitionsOf({ name, isAligned, series }: Template, device: string): readonly SeriesDefinition[] {
  return series.map(({ measurement, type, encoding, compression }) => ({
    ...{ path: `${device}.${measurement}`, ...typedAs(type), encoding, compression },
    ...{ template: name, isAligned },
  }));
}
