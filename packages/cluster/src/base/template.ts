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
  /** For nested series only: the device that contains the series is aligned. */
  readonly isAligned?: true;
}

export interface Template {
  readonly name: string;
  readonly isAligned: boolean;
  readonly series: readonly TemplateSeries[];
}

export interface TemplateUse {
  /** The series that belong directly to this device, with unqualified names. */
  readonly template: Template;
  readonly whole: Template;
  /** The path that gets the whole template: the device itself, or `root.a.car` for `root.a.car.GPS`. */
  readonly owner: string;
}

const PARTS = new WeakMap<Template, ReadonlyMap<string, Template>>();

/**
 * Groups a template's series by the path of their device, relative to the owner. The owner itself has the empty path.
 * Intermediate path nodes get a part without series.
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

/** Resolves a template that is set on `path` for a device at or below it. The longest matching nested path wins. */
export function useOfTemplate(whole: Template, path: string, device: string): TemplateUse {
  const parts = partsOfTemplate(whole);
  if (parts.size > 1)
    for (let dot = device.indexOf(".", path.length); dot >= 0; dot = device.indexOf(".", dot + 1)) {
      const template = parts.get(device.slice(dot + 1));
      if (template !== undefined) return { template, whole, owner: device.slice(0, dot) };
    }
  return { template: parts.get("") ?? whole, whole, owner: device };
}

/** Returns the series of a device that uses the template, including the nested ones. */
export function definitionsOf(template: Template, device: string): readonly SeriesDefinition[] {
  return Array.from(partsOfTemplate(template)).flatMap(([below, { name, isAligned, series }]) =>
    series.map(({ measurement, type, encoding, compression }) => ({
      path: below === "" ? `${device}.${measurement}` : `${device}.${below}.${measurement}`,
      ...{ ...typedAs(type), encoding, compression, template: name, isAligned },
    })),
  );
}
