import { splitSeries } from "@ringtide/common";
import type { CheckedWrite, SchemaView, SeriesDefinition } from "@ringtide/engine";
import { definitionsOf, partsOfTemplate, type Template, type TemplateUse } from "../base/template.ts";

/*
 * What an insert needs of templates. The leader of the group finds that out from its own schema, so no node has to
 * remember which devices use a template, and no deletion makes such a memory wrong.
 */

/** The templates in this node's copy of the meta state. */
export interface KnownTemplates {
  readonly isEmpty: boolean;
  setOn(device: string): TemplateUse | undefined;
}

/** Larger commands would keep the main loop for too long, and might not fit in an entry. */
const MAX_SERIES = 2000;

/** The devices of an insert on or above which a template is set. */
export function templatesOf({ rows, spans }: CheckedWrite, templates: KnownTemplates): ReadonlyMap<string, Template> {
  const found = new Map<string, Template>();
  for (const { device } of rows ?? spans) {
    const template = found.get(device) ?? templates.setOn(device)?.template;
    if (template !== undefined) found.set(device, template);
  }
  return found;
}

/** The devices of an insert at which it names a series that does not exist. */
export function growingDevices({ rows, creates }: CheckedWrite, schema: SchemaView): ReadonlySet<string> {
  // The check of blocks has found them.
  if (rows === undefined) return creates;
  const growing = new Set<string>();
  for (const { device, measurements } of rows)
    if (measurements.some((measurement) => schema.find(device, measurement) === undefined)) growing.add(device);
  return growing;
}

/**
 * Series of templates that have to be created before an insert, or the first of them. A device that uses its template
 * is looked at only when the insert would create a series there. Where inserts create no series, they begin no use.
 */
export function missingSeries(
  devices: ReadonlyMap<string, Template>,
  write: CheckedWrite,
  schema: SchemaView,
  createsSeries: boolean,
): readonly SeriesDefinition[] {
  const growing = growingDevices(write, schema);
  const missing: SeriesDefinition[] = [];
  for (const [device, template] of devices) {
    const used = schema.factsOf(device)?.template;
    if (used === undefined ? !createsSeries : used !== template.name || !growing.has(device)) continue;
    const series = template.series.filter(
      ({ measurement }) => (schema.find(device, measurement) ?? schema.findByAlias(device, measurement)) === undefined,
    );
    if (missing.length > 0 && missing.length + series.length > MAX_SERIES) break;
    for (const definition of definitionsOf({ ...template, series }, device)) missing.push(definition);
  }
  return missing;
}

/**
 * Nested series lie in other devices, which other groups may have. Returns those of the devices for which `missing`
 * begins a use, or the first of them. Their owners are added to `done`, and are skipped the next time.
 */
export function seriesElsewhere(
  missing: readonly SeriesDefinition[],
  templates: KnownTemplates,
  schema: SchemaView,
  done: Set<string>,
): readonly SeriesDefinition[] {
  const others: SeriesDefinition[] = [];
  for (const device of new Set(missing.map(({ path }) => splitSeries(path).device))) {
    const use = templates.setOn(device);
    if (use === undefined || partsOfTemplate(use.whole).size === 1 || done.has(use.owner)) continue;
    if (schema.factsOf(device)?.template !== undefined) continue;
    if (others.length > 0 && others.length + use.whole.series.length > MAX_SERIES) break;
    done.add(use.owner);
    for (const one of definitionsOf(use.whole, use.owner))
      if (splitSeries(one.path).device !== device) others.push(one);
  }
  return others;
}
