import { pathWeight, splitSeries } from "@ringtide/common";
import type { CheckedWrite, SchemaView, SeriesDefinition } from "@ringtide/engine";
import { definitionsOf, partsOfTemplate, type Template, type TemplateUse } from "../base/template.ts";

/*
 * Finds the template series that an insert needs. The group's leader derives them from its own schema, so no node has
 * to cache which devices use a template, and no deletion can invalidate such a cache.
 */

/** The templates in this node's copy of the meta state. */
export interface KnownTemplates {
  readonly isEmpty: boolean;
  setOn(device: string): TemplateUse | undefined;
}

/** Larger commands would block the event loop for too long, and might not fit in an entry. */
const MAX_SERIES = 2000;

/** Returns the devices of an insert that have a template set on or above them. */
export function templatesOf(
  { rows, spans }: CheckedWrite,
  templates: KnownTemplates,
  isIncluded: (device: string) => boolean = () => true,
): ReadonlyMap<string, Template> {
  const found = new Map<string, Template>();
  for (const { device } of rows ?? spans) {
    const template = found.get(device) ?? templates.setOn(device)?.template;
    if (template !== undefined && isIncluded(device)) found.set(device, template);
  }
  return found;
}

/** Returns the devices for which an insert names a series that does not exist. */
export function growingDevices({ rows, creates }: CheckedWrite, schema: SchemaView): ReadonlySet<string> {
  // For blocks, the check has already found them.
  if (rows === undefined) return creates;
  const growing = new Set<string>();
  for (const { device, measurements } of rows)
    if (measurements.some((measurement) => schema.find(device, measurement) === undefined)) growing.add(device);
  return growing;
}

/**
 * Returns the first batch of template series that must be created before an insert. A device that already uses its
 * template is examined only if the insert would create a series there. If inserts may not create series, they do not
 * activate templates either.
 */
export function missingSeries(
  devices: ReadonlyMap<string, Template>,
  write: CheckedWrite,
  schema: SchemaView,
  createsSeries: boolean,
): readonly SeriesDefinition[] {
  const growing = growingDevices(write, schema);
  const missing: SeriesDefinition[] = [];
  let weight = 0;
  for (const [device, template] of devices) {
    const used = schema.factsOf(device)?.template;
    if (used === undefined ? !createsSeries : used !== template.name || !growing.has(device)) continue;
    const series = template.series.filter(
      ({ measurement }) => (schema.find(device, measurement) ?? schema.findByAlias(device, measurement)) === undefined,
    );
    weight += series.length * pathWeight(device);
    if (missing.length > 0 && weight > MAX_SERIES) break;
    for (const definition of definitionsOf({ ...template, series }, device)) missing.push(definition);
  }
  return missing;
}

/**
 * Returns the first batch of nested series for the devices whose template `missing` activates. Nested series are in
 * other devices, which may belong to other groups. Their owners are added to `done`, and skipped in later calls.
 */
export function seriesElsewhere(
  missing: readonly SeriesDefinition[],
  templates: KnownTemplates,
  schema: SchemaView,
  done: Set<string>,
): readonly SeriesDefinition[] {
  const others: SeriesDefinition[] = [];
  let weight = 0;
  for (const device of new Set(missing.map(({ path }) => splitSeries(path).device))) {
    const use = templates.setOn(device);
    if (use === undefined || partsOfTemplate(use.whole).size === 1 || done.has(use.owner)) continue;
    if (schema.factsOf(device)?.template !== undefined) continue;
    weight += use.whole.series.length * pathWeight(use.owner);
    if (others.length > 0 && weight > MAX_SERIES) break;
    done.add(use.owner);
    for (const one of definitionsOf(use.whole, use.owner))
      if (splitSeries(one.path).device !== device) others.push(one);
  }
  return others;
}
