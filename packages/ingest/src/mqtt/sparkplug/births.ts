import { bytesText, RingtideError } from "@ringtide/common";
import type { Metric, Parameter, Uint64 } from "@ringtide/proto/sparkplug";
import { unitOf } from "./values.ts";

/** The members of templates repeat the name of their instance, so the names of a birth may exceed its payload. */
const MAX_DEFINITION_BYTES = 16 * 1024 * 1024;
const DEFINITION_BYTES = 160;
const MAX_TEMPLATE_DEPTH = 8;
export const MAX_NAME_LENGTH = 1024;

/** An alias above 2^53 is text, which JSON can hold. */
type Alias = number | string;

/** What a birth says about one metric. It is stored in this form. */
export type Definition = readonly [name: string, type: number, alias: Alias | null, unit?: string];

/** The metrics that an edge node or device has declared. */
export class Definitions {
  readonly list: readonly Definition[];
  /** When the aliases and types took effect, by the edge node's clock. 0 if no others are known to have come before. */
  readonly sinceMs: number;
  readonly sizeBytes: number;
  readonly hasUnits: boolean;
  readonly #byAlias = new Map<Alias, Definition | undefined>();
  /** Most senders use names only in births. */
  #byName: ReadonlyMap<string, Definition> | undefined;

  constructor(list: readonly Definition[], sinceMs: number) {
    this.list = list;
    this.sinceMs = sinceMs;
    this.sizeBytes = list.reduce((sum, [name]) => sum + sizeOfName(name), 0);
    this.hasUnits = list.some(([, , , unit]) => unit !== undefined);
    for (const definition of list) {
      const [name, , alias] = definition;
      if (alias === null) continue;
      // An alias that two metrics share stands for neither.
      const isShared = this.#byAlias.has(alias) && this.#byAlias.get(alias)?.[0] !== name;
      this.#byAlias.set(alias, isShared ? undefined : definition);
    }
  }

  withAlias(alias: Uint64): Definition | undefined {
    return this.#byAlias.get(storedAlias(alias));
  }

  named(name: string): Definition | undefined {
    this.#byName ??= byName(this.list);
    return this.#byName.get(name);
  }

  /** True if a message that was sent under these definitions means the same under `next`. */
  areKeptIn(next: readonly Definition[]): boolean {
    const found = byName(next);
    return this.list.every(([name, type, alias]) => found.get(name)?.[1] === type && found.get(name)?.[2] === alias);
  }
}

function byName(list: readonly Definition[]): ReadonlyMap<string, Definition> {
  return new Map(list.map((definition) => [definition[0], definition]));
}

function storedAlias(alias: Uint64): Alias {
  return typeof alias === "number" ? alias : String(alias);
}

/** An estimate of the memory of a definition or a flag. */
export function sizeOfName(name: string): number {
  return DEFINITION_BYTES + 2 * name.length;
}

/** Throws if templates are nested too deeply. */
export function requireShallow(depth: number): void {
  if (depth > MAX_TEMPLATE_DEPTH)
    throw new RingtideError("TABLET_TOO_LARGE", `templates are nested over ${MAX_TEMPLATE_DEPTH} levels deep`);
}

/** Lists the metrics of a birth, with the members and parameters of template instances as `instance/member`. */
export function definitionsIn(metrics: readonly Metric[]): readonly Definition[] {
  const list: Definition[] = [];
  let sizeBytes = 0;
  const add = (prefix: string, { name, type }: Parameter, alias: Uint64 | null, unit?: string): boolean => {
    // Such a metric is rejected when its value is read.
    if (!name || prefix.length + name.length > MAX_NAME_LENGTH) return false;
    const definition = [prefix + name, type ?? 0, alias === null ? null : storedAlias(alias)] as const;
    list.push(unit === undefined ? definition : [...definition, unit]);
    sizeBytes += sizeOfName(definition[0]);
    if (sizeBytes <= MAX_DEFINITION_BYTES) return true;
    const message = `the metrics of the birth take over ${bytesText(MAX_DEFINITION_BYTES)}: divide them among devices`;
    throw new RingtideError("TABLET_TOO_LARGE", message);
  };
  const addAll = (prefix: string, members: readonly Metric[], depth: number): void => {
    for (const metric of members) {
      const { name, alias, template } = metric;
      if (template?.isDefinition === true || !add(prefix, metric, alias, unitOf(metric)) || template === null) continue;
      if (depth === MAX_TEMPLATE_DEPTH) continue;
      for (const parameter of template.parameters) add(`${prefix}${name}/`, parameter, null);
      addAll(`${prefix}${name}/`, template.metrics, depth + 1);
    }
  };
  addAll("", metrics, 0);
  return list;
}
