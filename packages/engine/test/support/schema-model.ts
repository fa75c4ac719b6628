import type { Alteration, Command, Pairs, SeriesDefinition } from "../../src/api.ts";

/** A series as plain values. */
export interface Described {
  readonly path: string;
  alias: string | undefined;
  tags: Record<string, string>;
  attributes: Record<string, string>;
  settings: Record<string, string>;
  readonly meaning: string | undefined;
  readonly template: string | undefined;
}

export function described(path: string, of: Partial<SeriesDefinition>): Described {
  const plain = (pairs: Pairs | undefined) => Object.fromEntries(pairs ?? []);
  const { alias, meaning, template } = of;
  return {
    path,
    alias,
    meaning,
    template,
    tags: plain(of.tags),
    attributes: plain(of.attributes),
    settings: plain(of.settings),
  };
}

export const deviceOf = (path: string) => path.slice(0, path.lastIndexOf("."));
const nameOf = (path: string) => path.slice(path.lastIndexOf(".") + 1);

class Refusal extends Error {}

/** The properties of series as a list, without an index or anything shared. */
export class SchemaModel {
  series: Described[] = [];
  aligned = new Set<string>();

  /** Returns "ok", or the code of the refusal. */
  apply(command: Command): string {
    const before = structuredClone({ series: this.series, aligned: this.aligned });
    try {
      this.#perform(command);
      this.aligned = new Set(Array.from(this.aligned).filter((device) => this.of(device).length > 0));
      return "ok";
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      Object.assign(this, before);
      return error.message;
    }
  }

  of(device: string): Described[] {
    return this.series.filter(({ path }) => deviceOf(path) === device);
  }

  templateOf(device: string): string | undefined {
    return this.of(device).find(({ template }) => template !== undefined)?.template;
  }

  #find(path: string): Described | undefined {
    return this.series.find((one) => one.path === path);
  }

  #isTaken(device: string, name: string): boolean {
    return this.of(device).some(({ path, alias }) => nameOf(path) === name || alias === name);
  }

  #perform(command: Command): void {
    if (command.kind === "createSeries") for (const one of command.series) this.#create(one);
    else if (command.kind === "insertRows") {
      for (const { device, measurements } of command.rows)
        for (const path of measurements.map((name) => `${device}.${name}`))
          if (this.#find(path) === undefined) this.#create({ path, isAligned: command.isAligned });
    } else if (command.kind === "ensureSeries" && command.existing === "replace") this.#replace(command.series);
    else if (command.kind === "ensureSeries") {
      for (const one of command.series) if (!this.#isTaken(deviceOf(one.path), nameOf(one.path))) this.#create(one);
    } else if (command.kind === "alterSeries") this.#alter(command.path, command.alteration);
    else if (command.kind === "deleteSeries")
      this.series = this.series.filter(({ path }) => !command.patterns.includes(path));
    else if (command.kind === "deactivateTemplate")
      this.series = this.series.filter(
        ({ path, template }) =>
          template === undefined ||
          template !== (command.template ?? template) ||
          !command.patterns.includes(deviceOf(path)),
      );
  }

  #create(wanted: Partial<SeriesDefinition> & { path: string }): void {
    const { path, alias, template, isAligned } = wanted;
    const device = deviceOf(path);
    if (this.#isTaken(device, nameOf(path))) throw new Refusal("SERIES_EXISTS");
    if (alias !== undefined && (alias === nameOf(path) || this.#isTaken(device, alias)))
      throw new Refusal("ALIAS_EXISTS");
    if (template !== undefined && (this.templateOf(device) ?? template) !== template)
      throw new Refusal("SERIES_EXISTS");
    if (isAligned === true && this.of(device).length === 0) this.aligned.add(device);
    this.series.push(described(path, wanted));
  }

  #freeAlias(device: string, name: string): void {
    for (const one of this.of(device)) if (one.alias === name) one.alias = undefined;
  }

  #replace(all: readonly SeriesDefinition[]): void {
    for (const one of all) {
      const device = deviceOf(one.path);
      if (this.#find(one.path) !== undefined) continue;
      this.#freeAlias(device, nameOf(one.path));
      const template = (this.templateOf(device) ?? one.template) === one.template ? one.template : undefined;
      this.#create({ ...one, alias: undefined, template });
    }
    for (const one of all) {
      const device = deviceOf(one.path);
      const { tags, attributes, settings } = described(one.path, one);
      const alias = this.#find(`${device}.${one.alias}`) === undefined ? one.alias : undefined;
      if (alias !== undefined) this.#freeAlias(device, alias);
      Object.assign(this.#find(one.path) ?? {}, { alias, tags, attributes, settings });
      if (one.isAligned === true) this.aligned.add(device);
      else this.aligned.delete(device);
    }
  }

  #alter(path: string, change: Alteration): void {
    const series = this.#find(path);
    if (series === undefined) throw new Refusal("PATH_NOT_FOUND");
    const { tags, attributes } = series;
    const holder = (key: string) => [tags, attributes].find((pairs) => key in pairs);
    const invalid = () => {
      throw new Refusal("PROPERTY_INVALID");
    };
    if (change.kind === "rename") {
      const pairs = holder(change.to) === undefined ? (holder(change.from) ?? invalid()) : invalid();
      pairs[change.to] = pairs[change.from] as string;
      delete pairs[change.from];
    } else if (change.kind === "drop") for (const key of change.keys) delete holder(key)?.[key];
    else if (change.kind === "upsert") {
      const { alias = series.alias } = change;
      if (alias !== series.alias && this.#isTaken(deviceOf(path), alias ?? "")) throw new Refusal("ALIAS_EXISTS");
      series.alias = alias;
      Object.assign(tags, Object.fromEntries(change.tags ?? []));
      Object.assign(attributes, Object.fromEntries(change.attributes ?? []));
    } else
      for (const [key, value] of change.pairs) {
        const pairs =
          change.kind === "set" ? (holder(key) ?? invalid()) : change.kind === "addTags" ? tags : attributes;
        if (change.kind !== "set" && key in pairs) invalid();
        pairs[key] = value;
      }
  }
}
