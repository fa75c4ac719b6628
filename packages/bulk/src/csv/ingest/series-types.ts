import { sql } from "@ringtide/client";
import { hasCode, isPrefixPath, splitSeries } from "@ringtide/common";
import type { SeriesTypeName } from "@ringtide/tsfile";
import type { ImportSession } from "../../import-session.ts";

type Types = ReadonlyMap<string, SeriesTypeName>;

/** Looks up the types and units that a device's series have in the cluster, or will get from a template. */
export class SeriesTypes {
  readonly #session: ImportSession;
  readonly #signal: AbortSignal;
  #templatePaths: Promise<readonly (readonly [path: string, template: string])[]> | undefined;
  readonly #templates = new Map<string, Promise<Types>>();

  constructor(session: ImportSession, signal: AbortSignal) {
    this.#session = session;
    this.#signal = signal;
  }

  /** Returns a lookup from measurement or alias to type. */
  async of(device: string): Promise<(measurement: string) => SeriesTypeName | undefined> {
    const own = new Map<string, SeriesTypeName>();
    for await (const [path, alias, type] of this.#rows(
      () => sql`SHOW TIMESERIES ${sql.path(device)}`,
      "alias",
      "datatype",
    )) {
      const series = splitSeries(String(path));
      if (series.device !== device) continue;
      own.set(series.measurement, type as SeriesTypeName);
      if (typeof alias === "string") own.set(alias, type as SeriesTypeName);
    }
    this.#templatePaths ??= this.#findTemplatePaths();
    const [setOn = device, template] = (await this.#templatePaths).find(([path]) => isPrefixPath(path, device)) ?? [];
    if (template !== undefined && !this.#templates.has(template))
      this.#templates.set(template, this.#typesIn(template));
    const owed = await this.#templates.get(template ?? "");
    const prefix = nestedPrefix(device, setOn, owed);
    return (measurement) => own.get(measurement) ?? owed?.get(prefix + measurement);
  }

  /** Returns the units of a device's series, by measurement or alias. As in the console, a tag precedes an attribute. */
  async unitsOf(device: string): Promise<ReadonlyMap<string, string>> {
    const units = new Map<string, string>();
    const rows = this.#rows(() => sql`SHOW TIMESERIES ${sql.path(device)}`, "alias", "tags", "attributes");
    for await (const [path, alias, ...properties] of rows) {
      const series = splitSeries(String(path));
      const [tag, attribute] = properties.map((json) => JSON.parse(String(json ?? "{}")) as { unit?: string });
      const unit = tag?.unit ?? attribute?.unit;
      if (series.device !== device || unit === undefined) continue;
      units.set(series.measurement, unit);
      if (typeof alias === "string") units.set(alias, unit);
    }
    return units;
  }

  async #findTemplatePaths(): Promise<readonly (readonly [string, string])[]> {
    const paths: (readonly [string, string])[] = [];
    for (const [name] of await Array.fromAsync(this.#rows(() => "SHOW SCHEMA TEMPLATES")))
      for await (const [path] of this.#rows(() => `SHOW PATHS SET SCHEMA TEMPLATE ${backQuoted(String(name))}`))
        paths.push([String(path), String(name)]);
    return paths;
  }

  async #typesIn(template: string): Promise<Types> {
    const rows = this.#rows(() => `SHOW NODES IN SCHEMA TEMPLATE ${backQuoted(template)}`, "datatype");
    return new Map(await Array.fromAsync(rows, ([name, type]) => [String(name), type as SeriesTypeName] as const));
  }

  /**
   * Yields the first column and the wanted ones. Yields nothing if the user may write but not read, or if the name
   * is valid only in tablets.
   */
  async *#rows(statement: () => Parameters<ImportSession["execute"]>[0], ...wanted: readonly string[]) {
    try {
      const result = await this.#session.execute(statement(), { signal: this.#signal });
      const names = result.columns.map(({ name }) => name.toLowerCase());
      const places = [0, ...wanted.map((name) => names.indexOf(name))];
      for await (const { values } of result) yield places.map((at) => values[at]);
    } catch (error) {
      if (!hasCode(error, "NO_PERMISSION", "PATH_INVALID", "PATH_NOT_FOUND", "SQL_SYNTAX", "TEMPLATE_NOT_FOUND"))
        throw error;
    }
  }
}

export function backQuoted(name: string): string {
  return `\`${name.replaceAll("`", "``")}\``;
}

/** Returns `GPS.` for `root.cars.c1.GPS` if the template has `GPS.lat`, and "" for a device with the whole template. */
function nestedPrefix(device: string, setOn: string, types: Types | undefined): string {
  for (let dot = device.indexOf(".", setOn.length); dot >= 0; dot = device.indexOf(".", dot + 1)) {
    const prefix = `${device.slice(dot + 1)}.`;
    if (types?.keys().some((name) => name.startsWith(prefix)) === true) return prefix;
  }
  return "";
}
