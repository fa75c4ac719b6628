import type { CheckedWrite, SchemaView, SeriesDefinition } from "@ringtide/engine";
import { definitionsOf, type Template } from "../base/template.ts";

/*
 * What an insert needs of templates. The leader of the group finds that out from its own schema, so no node has to
 * remember which devices use a template, and no deletion makes such a memory wrong.
 */

/** The templates in this node's copy of the meta state. */
export interface KnownTemplates {
  readonly isEmpty: boolean;
  setOn(device: string): { readonly template: Template } | undefined;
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
