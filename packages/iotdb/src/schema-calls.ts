import { RingtideError, splitPath } from "@ringtide/common";
import { type PathText, type Statement, spelledName } from "@ringtide/sql";
import { valueAt } from "@ringtide/tsfile";
import type { Calls } from "./calls.ts";
import type { ClientSession } from "./client-session.ts";
import type { Status } from "./generated/messages.ts";
import { SUCCESS } from "./status.ts";

/** Names of encodings and compressions, by the clients' numbers. They are kept for display. */
const ENCODINGS = "PLAIN DICTIONARY RLE DIFF TS_2DIFF BITMAP GORILLA_V1 REGULAR GORILLA ZIGZAG FREQ CHIMP SPRINTZ RLBE";
const COMPRESSIONS = "UNCOMPRESSED SNAPPY GZIP LZO SDT PAA PLA LZ4 ZSTD LZMA2";

interface SeriesRequest {
  readonly path: string;
  readonly type: number;
  readonly encoding: number;
  readonly compression: number;
  readonly alias: string | undefined;
  readonly tags: ReadonlyMap<string, string> | undefined;
  readonly attributes: ReadonlyMap<string, string> | undefined;
}

async function createSeries(session: ClientSession, series: SeriesRequest): Promise<Status> {
  const { path, type, encoding, compression, alias = "", tags, attributes } = series;
  if (alias !== "" || (tags?.size ?? 0) > 0 || (attributes?.size ?? 0) > 0)
    throw new RingtideError("UNSUPPORTED", `${path}: aliases, tags and attributes of series are not supported`);
  return perform(session, {
    kind: "createTimeseries",
    path: checked(session, path),
    type: session.typeToCreate(type),
    encoding: ENCODINGS.split(" ")[encoding],
    compression: COMPRESSIONS.split(" ")[compression],
  });
}

/** Creates series one after the other. Each has an outcome of its own. */
async function createMany(session: ClientSession, all: readonly SeriesRequest[]): Promise<Status> {
  const statuses = session.statuses;
  const outcomes: Status[] = [];
  for (const series of all)
    outcomes.push(await createSeries(session, series).catch((error: unknown) => statuses.of(error)));
  return statuses.ofParts(outcomes);
}

/** A path without wildcards. PATH_INVALID for any other text. */
function checked(session: ClientSession, path: string): string {
  const own = session.ownPath(path);
  splitPath(own);
  return own;
}

function pathTexts(session: ClientSession, paths: readonly string[]): readonly PathText[] {
  return paths.map((path) => ({ text: session.ownPath(path), place: { offset: 0, length: path.length } }));
}

async function perform(session: ClientSession, statement: Statement): Promise<Status> {
  const paths = "paths" in statement ? (statement.paths ?? []) : "path" in statement ? [statement.path] : [];
  const texts = paths.map((path) => (typeof path === "string" ? path : path?.text));
  await session.perform(statement, `${statement.kind} ${texts.join(", ")}`);
  return SUCCESS;
}

/** The series that a path stands for. */
export function describeSeries(session: ClientSession, path: string) {
  return session.ask(0, () => seriesOf(session, path));
}

async function seriesOf(session: ClientSession, path: string) {
  const statement = {
    kind: "showTimeseries",
    path: pathTexts(session, [path])[0],
    limit: undefined,
    offset: 0,
  } as const;
  const result = await session.perform(statement, `series of ${path}`);
  const found: { readonly path: string; readonly type: string }[] = [];
  if (result.kind !== "rows") return found;
  const column = (name: string) => result.rows.columns.findIndex((one) => one.name.toLowerCase() === name);
  const [names, types] = [column("timeseries"), column("datatype")];
  for await (const { rows, columns } of session.shown(result.rows).batches)
    for (let row = 0; row < rows; row++) {
      const text = (at: number) => String(columns[at] === undefined ? "" : valueAt(columns[at], row));
      found.push({ path: spelledName(text(names), session.dialect.syntax), type: text(types) });
    }
  return found;
}

/** Storage groups and series. */
export const schemaCalls = {
  setStorageGroup: ({ path }, client) =>
    perform(client.session, { kind: "createStorageGroup", path: checked(client.session, path) }),
  deleteStorageGroups: ({ paths }, client) =>
    perform(client.session, { kind: "deleteStorageGroup", paths: pathTexts(client.session, paths) }),
  createTimeseries: ({ request: { alias, tags, attributes, ...series } }, client) =>
    createSeries(client.session, { ...series, alias, tags, attributes }),
  createMultiTimeseries: ({ request }, client) =>
    createMany(
      client.session,
      request.paths.map((path, i) => ({
        path,
        type: request.types[i] ?? -1,
        encoding: request.encodings[i] ?? 0,
        compression: request.compressions[i] ?? 0,
        alias: request.aliases?.[i],
        tags: request.tags?.[i],
        attributes: request.attributes?.[i],
      })),
    ),
  createAlignedTimeseries: ({ request }, client) =>
    createMany(
      client.session,
      request.measurements.map((name, i) => ({
        path: `${request.device}.${name}`,
        type: request.types[i] ?? -1,
        encoding: request.encodings[i] ?? 0,
        compression: request.compressions[i] ?? 0,
        alias: request.aliases?.[i],
        ...{ tags: undefined, attributes: undefined },
      })),
    ),
  deleteTimeseries: ({ paths }, client) =>
    perform(client.session, { kind: "deleteTimeseries", paths: pathTexts(client.session, paths) }),
  deleteData: ({ request: { paths, from, to } }, client) =>
    perform(client.session, {
      kind: "deleteData",
      paths: pathTexts(client.session, paths),
      from: { kind: "ticks", value: from },
      to: { kind: "ticks", value: to },
    }),
} satisfies Partial<Calls>;
