import { splitPath } from "@ringtide/common";
import type { SeriesDefinition } from "@ringtide/engine";
import { type SeriesType, typedAs } from "@ringtide/tsfile";

/** A series that each device of a template gets. */
export interface TemplateSeries {
  /** A name, or for a nested series its path below the device: `GPS.lat`. */
  readonly measurement: string;
  readonly type: SeriesType;
  readonly encoding: string;
  readonly compression: string;
  /** Only for a nested series: the device that it lies in is aligned. */
  readonly isAligned?: true;
}

export interface Template {
  readonly name: string;
  readonly isAligned: boolean;
  readonly series: readonly TemplateSeries[];
}

/** What a template means for one device. */
export interface TemplateUse {
  /** The series that lie in this device, by their names. */
  readonly template: Template;
  readonly whole: Template;
  /** The path that gets the whole template: the device itself, or `root.a.car` for `root.a.car.GPS`. */
  readonly owner: string;
}

const PARTS = new WeakMap<Template, ReadonlyMap<string, Template>>();

/**
 * The series of a template, grouped by the path of their device below the owner. The owner itself has the empty path.
 * Nodes that only lead to deeper ones have no series.
 */
export function partsOfTemplate(template: Template): ReadonlyMap<string, Template> {
  const known = PARTS.get(template);
  if (known !== undefined) return known;
  const { name } = template;
  const parts = new Map([["", { name, isAligned: template.isAligned, series: [] as TemplateSeries[] }]]);
  for (const { isAligned = false, ...series } of template.series) {
    const nodes = splitPath(`root.${series.measurement}`).slice(1);
    const measurement = nodes.pop() ?? "";
    const paths = nodes.map((_, at) => nodes.slice(0, at + 1).join("."));
    for (const path of paths) if (!parts.has(path)) parts.set(path, { name, isAligned: false, series: [] });
    const part = parts.get(paths.at(-1) ?? "");
    if (part?.series.push({ ...series, measurement }) === 1 && paths.length > 0) part.isAligned = isAligned;
  }
  PARTS.set(template, parts);
  return parts;
}

/** For a device at or below the path that the template is set on. The longest nested path that it ends with counts. */
export function useOfTemplate(whole: Template, path: string, device: string): TemplateUse {
  const parts = partsOfTemplate(whole);
  if (parts.size > 1)
    for (let dot = device.indexOf(".", path.length); dot >= 0; dot = device.indexOf(".", dot + 1)) {
      const template = parts.get(device.slice(dot + 1));
      if (template !== undefined) return { template, whole, owner: device.slice(0, dot) };
    }
  return { template: parts.get("") ?? whole, whole, owner: device };
}

/** The series of a device that uses the template, with the nested ones. */
export function definitionsOf(template: Template, device: string): readonly SeriesDefinition[] {
  return Array.from(partsOfTemplate(template)).flatMap(([below, { name, isAligned, series }]) =>
    series.map(({ measurement, type, encoding, compression }) => ({
      path: below === "" ? `${device}.${measurement}` : `${device}.${below}.${measurement}`,
      ...{ ...typedAs(type), encoding, compression, template: name, isAligned },
    })),
  );
}
