import { doubtOnBound, splitPath } from "@ringtide/common";
import {
  COMPRESSIONS,
  type CreateTimeseriesStatement,
  ENCODINGS,
  type PathText,
  type Statement,
  spelledName,
} from "@ringtide/sql";
import { typeName, valueAt } from "@ringtide/tsfile";
import type { Calls } from "./call-types.ts";
import type { ClientSession } from "./client-session.ts";
import type { CreateManySeriesRequest, Status } from "./generated/messages.ts";
import { SUCCESS } from "./status.ts";
import { typeOfCode } from "./tablets.ts";

interface SeriesRequest {
  readonly path: string;
  readonly type: number;
  readonly encoding: number;
  readonly compression: number;
  readonly alias?: string | undefined;
  readonly settings?: ReadonlyMap<string, string> | undefined;
  readonly tags?: ReadonlyMap<string, string> | undefined;
  readonly attributes?: ReadonlyMap<string, string> | undefined;
}

/** Clients send an empty alias or map to mean none. */
function statementOf(session: ClientSession, series: SeriesRequest): CreateTimeseriesStatement {
  const { path, type, encoding, compression, alias, settings, tags, attributes } = series;
  return {
    kind: "createTimeseries",
    path: checked(session, path),
    type: typeName(typeOfCode(type)),
    encoding: ENCODINGS[encoding],
    compression: COMPRESSIONS[compression],
    ...(alias ? { alias: session.ownPath(alias) } : {}),
    ...(settings?.size ? { settings: Array.from(settings) } : {}),
    ...(tags?.size ? { tags: Array.from(tags) } : {}),
    ...(attributes?.size ? { attributes: Array.from(attributes) } : {}),
  };
}

async function createSeries(session: ClientSession, series: SeriesRequest): Promise<Status> {
  return perform(session, statementOf(session, series));
}

/** Returns the series of a request with parallel lists. */
function seriesIn(paths: readonly string[], lists: Omit<CreateManySeriesRequest, "paths">): readonly SeriesRequest[] {
  return paths.map((path, i) => ({
    path,
    type: lists.types[i] ?? -1,
    encoding: lists.encodings[i] ?? 0,
    compression: lists.compressions[i] ?? 0,
    alias: lists.aliases?.[i],
    settings: lists.settings?.[i],
    tags: lists.tags?.[i],
    attributes: lists.attributes?.[i],
  }));
}

/** Creates series one at a time, each with its own status. */
async function createMany(session: ClientSession, all: readonly SeriesRequest[]): Promise<Status> {
  const statuses = session.statuses;
  const outcomes: Status[] = [];
  for (const series of all)
    outcomes.push(await createSeries(session, series).catch((error: unknown) => statuses.of(error)));
  return statuses.ofParts(outcomes);
}

/** Converts a path. Throws PATH_INVALID if it is malformed or has wildcards. */
function checked(session: ClientSession, path: string): string {
  const own = session.ownPath(path);
  splitPath(own);
  return own;
}

function pathTexts(session: ClientSession, paths: readonly string[]): readonly PathText[] {
  return paths.map((path) => ({ text: session.ownPath(path), place: { offset: 0, length: path.length } }));
}

async function perform(session: ClientSession, statement: Statement, suffix = ""): Promise<Status> {
  const paths = "paths" in statement ? (statement.paths ?? []) : "path" in statement ? [statement.path] : [];
  const texts = paths.map((path) => (typeof path === "string" ? path : path?.text));
  await session.perform(statement, `${statement.kind} ${texts.join(", ")}${suffix}`);
  return SUCCESS;
}

/** Returns the path and type of each series that matches a path. */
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

export const schemaCalls = {
  setStorageGroup: ({ path }, client) =>
    perform(client.session, { kind: "createStorageGroup", path: checked(client.session, path) }),
  deleteStorageGroups: ({ paths }, client) =>
    perform(client.session, { kind: "deleteStorageGroup", paths: pathTexts(client.session, paths) }),
  createTimeseries: ({ request }, client) => createSeries(client.session, request),
  createMultiTimeseries: ({ request }, client) => createMany(client.session, seriesIn(request.paths, request)),
  createAlignedTimeseries: async ({ request }, { session }) => {
    const paths = request.measurements.map((name) => `${request.device}.${name}`);
    const series = seriesIn(paths, request).map((one) => statementOf(session, one));
    await session.perform({ kind: "createAlignedTimeseries", series }, `createAlignedTimeseries ${request.device}`);
    return SUCCESS;
  },
  deleteTimeseries: ({ paths }, client) =>
    perform(client.session, { kind: "deleteTimeseries", paths: pathTexts(client.session, paths) }),
  deleteData: ({ request: { paths, from, to } }, client) =>
    perform(
      client.session,
      {
        kind: "deleteData",
        paths: pathTexts(client.session, paths),
        from: { kind: "ticks", value: from },
        to: { kind: "ticks", value: to },
        doubtfulBounds: [from, to].flatMap(
          (ticks) => doubtOnBound(`${ticks}`, ticks, client.session.precision, `+${ticks} in DELETE FROM`) ?? [],
        ),
      },
      ` from ${from} to ${to}`,
    ),
} satisfies Partial<Calls>;
