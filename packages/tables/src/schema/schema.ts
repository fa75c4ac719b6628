import type { Session } from "@ringtide/client";
import { hasCode, PathPattern, plainNode, splitBucket } from "@ringtide/common";
import { SqlError, SqlState } from "../base/errors.ts";
import type { Settings } from "../base/executor.ts";
import { distinctNames, isValidName, MAX_COLUMNS } from "../base/names.ts";
import type { SeriesTable } from "../base/series-table.ts";
import type { Table, TableList, TableName, TableReference, TableSource } from "../base/tables.ts";
import type { FileTables } from "../files/file-tables.ts";
import { openQuery } from "../scans/query-source.ts";
import { type ClusterAccess, execute, SeriesSource } from "../scans/series-source.ts";
import { nodeText } from "../scans/statements.ts";
import { TAGS_SUFFIX, TagsSource, tagsTable } from "../scans/tags-source.ts";
import { devicesOf, type Measurement, measurementsIn, seriesTable } from "./measurements.ts";

const MAX_MEASUREMENTS = 200;
const MAX_TABLES = 1000;
const MAX_NOTICES = 10;
export const KEEP_MS = 3000;
const RESERVED_SCHEMAS = ["public", "files", "information_schema"];

interface SchemaOptions extends ClusterAccess {
  readonly files: FileTables;
  readonly sessionIn: (timeZone: string) => Promise<Session>;
}

/** A retention policy. The default one has the name of its database, and the others names such as `plant/weekly`. */
interface Database {
  /** The node below root. */
  readonly node: string;
  /** The columns of all devices. Undefined if the catalog omits them. */
  readonly whole: Measurement | undefined;
  /** Undefined if the catalog omits them. */
  measurements: Map<string, Measurement> | undefined;
}

interface Listing {
  readonly askedAtMs: number;
  readonly databases: ReadonlyMap<string, Database>;
  /** The name of the schema for each of `databases`. */
  readonly schemas: string[];
}

/** The tables that one user may see. */
export class Schema {
  readonly #options: SchemaOptions;
  #listing: Listing | undefined;

  constructor(options: SchemaOptions) {
    this.#options = options;
  }

  /** The schemas are in the order of the default search path. The result may be `KEEP_MS` old. */
  async list(signal: AbortSignal): Promise<TableList> {
    const files = await this.#options.files.list();
    const { databases, schemas } = this.#recentListing() ?? (await this.#readListing(signal));
    const tables: Table[] = [];
    const tagTables: Table[] = [];
    const notices = [...files.notices];
    const add = (schema: string, measurements: ReadonlyMap<string, Measurement | undefined>): void => {
      const all = Array.from(measurements.values());
      const names = distinctNames(Array.from(measurements.keys()));
      const taken = new Set(names.map((name) => name.toLowerCase()));
      for (const [at, name] of names.entries()) {
        const series = all[at] && this.#describe({ schema, name }, all[at]);
        if (series !== undefined) tables.push(series.table);
        else if (all[at] !== undefined) notices.push(tooWide({ schema, name }).message);
        if (series === undefined || series.storedTags.size === 0) continue;
        const tags = tagsTable(series);
        if (tags && isValidName(tags.name) && !taken.has(tags.name.toLowerCase())) tagTables.push(tags);
        else
          notices.push(
            `the catalog omits the stored tags of "${schema}.${name}": their table's name is taken or too long, or it is too wide`,
          );
      }
    };
    add("public", new Map(Array.from(databases, ([name, { whole }]) => [name, whole])));
    for (const [at, { measurements }] of Array.from(databases.values()).entries())
      if (measurements !== undefined) add(schemas[at] as string, measurements);
      else notices.push(`schema "${schemas[at]}" has too many tables for the catalog, but they can still be queried`);
    tables.push(...tagTables);
    const room = Math.max(0, MAX_TABLES - files.tables.length);
    if (tables.length + files.tables.length > MAX_TABLES || databases.size > MAX_TABLES)
      notices.unshift(`the catalog lists only ${MAX_TABLES} tables, but the others can still be queried`);
    const surplus = notices.splice(MAX_NOTICES).length;
    if (surplus > 0) notices.push(`the catalog omits ${surplus} more tables or schemas`);
    return { tables: [...tables.slice(0, room), ...files.tables.slice(0, MAX_TABLES)], notices };
  }

  /** The columns are read for each statement, so new fields and changed privileges take effect at once. */
  async resolve(
    reference: TableReference,
    { searchPath, timeZone }: Settings,
    signal: AbortSignal,
  ): Promise<TableSource> {
    if (reference.kind === "query")
      return await openQuery({ ...this.#options, session: await this.#options.sessionIn(timeZone) }, reference, signal);
    const { schema, name } = reference;
    const schemas = schema === undefined ? searchPath : [schema];
    // Most names spell their path, and need no listing.
    let source = await this.#search(schemas?.slice(0, 1) ?? ["public"], name, undefined, signal);
    const recent = this.#recentListing();
    // Any other table of that name takes precedence over one of stored tags.
    const searchIn = async (listing: Listing): Promise<TableSource | undefined> =>
      (await this.#search(schemas, name, listing, signal)) ?? (await this.#searchTags(schemas, name, listing, signal));
    if (recent !== undefined) source ??= await searchIn(recent);
    source ??= await searchIn(await this.#readListing(signal));
    if (source !== undefined) return source;
    const shown = schema === undefined ? name : `${schema}.${name}`;
    const hint = /^root\./i.test(shown) ? `To read a path, write FROM ringtide('SELECT * FROM ${shown}').` : undefined;
    throw new SqlError(SqlState.undefinedTable, `relation "${shown}" does not exist`, { hint });
  }

  async #search(
    schemas: readonly string[] | undefined,
    name: string,
    listing: Listing | undefined,
    signal: AbortSignal,
  ): Promise<TableSource | undefined> {
    for (const schema of schemas ?? ["public", ...(listing?.schemas ?? []), "files"]) {
      const isFile = schema.toLowerCase() === "files";
      const series = isFile ? undefined : await this.#find({ schema, name }, listing, signal);
      const source = isFile ? await this.#options.files.find(name) : series && new SeriesSource(this.#options, series);
      if (source !== undefined) return source;
    }
    return undefined;
  }

  async #searchTags(
    schemas: readonly string[] | undefined,
    name: string,
    listing: Listing,
    signal: AbortSignal,
  ): Promise<TableSource | undefined> {
    if (!name.toLowerCase().endsWith(TAGS_SUFFIX)) return undefined;
    for (const schema of schemas ?? ["public", ...listing.schemas]) {
      const series = await this.#find({ schema, name: name.slice(0, -TAGS_SUFFIX.length) }, listing, signal);
      const table = series && tagsTable(series);
      if (!series || !table) continue;
      // The listing may be older than a measurement that has this name.
      return (await this.#search([schema], name, undefined, signal)) ?? new TagsSource(this.#options, series, table);
    }
    return undefined;
  }

  async #find(table: TableName, listing: Listing | undefined, signal: AbortSignal): Promise<SeriesTable | undefined> {
    const isPublic = table.schema.toLowerCase() === "public";
    const written = isPublic ? table.name : table.schema;
    const databaseName = listing
      ? findName(written, Array.from(listing.databases.keys()), isPublic ? undefined : listing.schemas)
      : written;
    if (databaseName === undefined) return undefined;
    const { node = plainNode(databaseName.replace(/\/autogen$/, "")), measurements } =
      listing?.databases.get(databaseName) ?? {};
    const name = isPublic || !measurements ? table.name : findName(table.name, Array.from(measurements.keys()));
    if (name === undefined) return undefined;
    const clauses = `root.${nodeText(node)}${isPublic ? " SLIMIT 1" : `.${nodeText(plainNode(name))}`}`;
    const [found] = await Array.fromAsync(this.#show(clauses, signal));
    // A name without a policy means the default policy, which may have another path.
    if (found === undefined || (found[0].database !== databaseName && splitBucket(databaseName).policy === ""))
      return undefined;
    const series = this.#describe(table, found);
    if (series === undefined) throw tooWide(table);
    return series;
  }

  #describe(name: TableName, measurement: Measurement): SeriesTable | undefined {
    return seriesTable(name, measurement, this.#options.session.cluster.precision === "ns");
  }

  #recentListing(): Listing | undefined {
    return this.#listing && performance.now() - this.#listing.askedAtMs < KEEP_MS ? this.#listing : undefined;
  }

  async #readListing(signal: AbortSignal): Promise<Listing> {
    const askedAtMs = performance.now();
    const databases = new Map<string, Database>();
    let kept = 0;
    for await (const rows of this.#show(`SLIMIT ${MAX_MEASUREMENTS + 1}`, signal)) {
      const [{ database: name, measurement }] = rows;
      const database = databases.get(name);
      if (measurement === null) {
        const node = new PathPattern(devicesOf(rows)[0]).exactPrefix[1] as string;
        databases.set(name, { node, whole: databases.size < MAX_TABLES ? rows : undefined, measurements: new Map() });
      } else if (database?.measurements !== undefined) {
        const { size } = database.measurements.set(measurement, rows);
        if (++kept <= MAX_TABLES && size <= MAX_MEASUREMENTS) continue;
        kept -= size;
        database.measurements = undefined;
      }
    }
    // PostgreSQL reserves the prefix pg_ for its own schemas.
    const names = Array.from(databases.keys(), (name) => name.replace(/^pg_/i, "_$&"));
    this.#listing = { askedAtMs, databases, schemas: distinctNames(names, RESERVED_SCHEMAS) };
    return this.#listing;
  }

  /** Yields nothing for a path that is too long, or that the user may not read. */
  async *#show(clauses: string, signal: AbortSignal): AsyncGenerator<Measurement> {
    try {
      yield* measurementsIn(await execute(this.#options, `SHOW MEASUREMENT COLUMNS ${clauses}`, signal));
    } catch (error) {
      if (!hasCode(error, "NO_PERMISSION", "PATH_INVALID")) throw error;
    }
  }
}

/** Returns the original of a name in a statement. `listed` has the name in the catalog for each of `names`. */
function findName(name: string, names: string[], listed = distinctNames(names)): string | undefined {
  return names.includes(name) ? name : names[listed.findIndex((other) => other.toLowerCase() === name.toLowerCase())];
}

function tooWide({ schema, name }: TableName): SqlError {
  const message = `table "${schema}.${name}" has more than ${MAX_COLUMNS} columns: select some with ringtide('…')`;
  return new SqlError(SqlState.tooManyColumns, message);
}
