import { isNode, isPrefixPath, nameOfNode, RingtideError, splitPath } from "@ringtide/common";
import {
  COMPRESSIONS,
  ENCODINGS,
  spelledName,
  type TemplateChange,
  type TemplateColumn,
  type TemplateListing,
} from "@ringtide/sql";
import { typeName, valuesIn } from "@ringtide/tsfile";
import type { Calls } from "./call-types.ts";
import type { ClientSession } from "./client-session.ts";
import type {
  CreateTemplateRequest,
  QueryTemplateRequest,
  QueryTemplateResponse,
  Status,
} from "./generated/messages.ts";
import { SUCCESS } from "./status.ts";
import { typeOfCode } from "./tablets.ts";
import { readTemplate, type SentColumn, type SentTemplate } from "./template-bytes.ts";

/** The query types of querySchemaTemplate, indexed by their number. */
const QUESTIONS = ["count", "is series", "exists", "series", "templates", "paths", "devices"] as const;

/** The result must fit in one message. */
const MAX_NAMES = 1_000_000;

/** Clients may put the name in backquotes. */
function nameOf(session: ClientSession, name: string): string {
  const own = name.startsWith("`") ? session.ownPath(name) : undefined;
  if (name === "") throw new RingtideError("PATH_INVALID", "a template needs a name");
  return own !== undefined && isNode(own) ? nameOfNode(own) : name;
}

function pathOf(session: ClientSession, path: string): string {
  const own = session.ownPath(path);
  if (splitPath(own).length < 2)
    throw new RingtideError("PATH_INVALID", "'root' alone is not a valid path for a template");
  return own;
}

/** Converts the name or nested path of a template's series. Throws PATH_INVALID for anything else. */
function measurementOf(session: ClientSession, name: string): string {
  const own = session.ownPath(name);
  splitPath(`root.${own}`);
  return own;
}

function columnsOf(session: ClientSession, series: readonly SentColumn[]): readonly TemplateColumn[] {
  return series.map(({ measurement, isAligned, type, encoding, compression }) => ({
    measurement: measurementOf(session, measurement),
    ...(isAligned && { isAligned }),
    type: typeName(typeOfCode(type)),
    encoding: ENCODINGS[encoding],
    compression: COMPRESSIONS[compression],
  }));
}

/** IoTDB 0.12 sends one list per series, or per group of aligned series. */
function templateIn({ bytes, measurements = [], ...lists }: CreateTemplateRequest): SentTemplate {
  if (bytes !== undefined) return readTemplate(bytes);
  const series = measurements.flatMap((group, i) =>
    group.map((measurement, at) => ({
      measurement,
      isAligned: group.length > 1,
      type: lists.types?.[i]?.[at] ?? -1,
      encoding: lists.encodings?.[i]?.[at] ?? 0,
      compression: lists.compressions?.[i] ?? 0,
    })),
  );
  return { isAligned: false, series };
}

async function change(session: ClientSession, statement: TemplateChange): Promise<Status> {
  const template = "template" in statement ? [statement.template] : [];
  const paths = "path" in statement ? [statement.path] : "devices" in statement ? statement.devices : [];
  await session.perform(statement, [statement.kind, ...template, ...paths].join(" "));
  return SUCCESS;
}

/** Returns the first column of a listing. */
function list(session: ClientSession, listing: TemplateListing): Promise<string[]> {
  return session.ask(0, async () => {
    const result = await session.perform(listing, listing.kind);
    const names: string[] = [];
    if (result.kind !== "rows") return names;
    for await (const { columns } of result.rows.batches) {
      for (const name of columns[0] === undefined ? [] : valuesIn(columns[0])) names.push(String(name));
      if (names.length > MAX_NAMES)
        throw new RingtideError("QUERY_TOO_LARGE", `more than ${MAX_NAMES} devices: use SHOW PATHS USING`);
    }
    return names;
  });
}

async function answerTo(
  session: ClientSession,
  request: QueryTemplateRequest,
): Promise<Partial<QueryTemplateResponse>> {
  const question = QUESTIONS[request.question];
  if (question === undefined)
    throw new RingtideError("UNSUPPORTED", `template query type ${request.question} is not supported`);
  if (question === "templates") return { names: await list(session, { kind: "showTemplates" }) };
  const template = nameOf(session, request.name);
  const spelled = (names: readonly string[]) => names.map((name) => spelledName(name, session.dialect.syntax));
  const orAll = request.name === "*" ? undefined : template;
  if (question === "paths")
    return { names: spelled(await list(session, { kind: "showTemplatePaths", template: orAll })) };
  if (question === "devices")
    return {
      names: spelled(await list(session, { kind: "showTemplateDevices", template: orAll, devices: undefined })),
    };
  const all = await list(session, { kind: "showTemplateSeries", template });
  const asked = session.ownPath(request.measurement ?? "");
  if (question === "count") return { count: all.length };
  if (question === "series") return { names: spelled(all.filter((name) => asked === "" || isPrefixPath(asked, name))) };
  return { result: question === "exists" ? all.some((name) => isPrefixPath(asked, name)) : all.includes(asked) };
}

export const templateCalls = {
  createSchemaTemplate: ({ request }, { session }) => {
    const { isAligned, series } = templateIn(request);
    const template = nameOf(session, request.name);
    return change(session, { kind: "createTemplate", template, isAligned, series: columnsOf(session, series) });
  },
  appendSchemaTemplate: ({ request }, { session }) => {
    const { name, isAligned = false, measurements, types, encodings, compressions } = request;
    const series = measurements.map((measurement, i) => {
      return {
        measurement,
        isAligned,
        type: types[i] ?? -1,
        encoding: encodings[i] ?? 0,
        compression: compressions[i] ?? 0,
      };
    });
    return change(session, {
      kind: "alterTemplate",
      template: nameOf(session, name),
      added: columnsOf(session, series),
    });
  },
  pruneSchemaTemplate: ({ request: { name, path } }, { session }) =>
    change(session, { kind: "alterTemplate", template: nameOf(session, name), removed: measurementOf(session, path) }),
  dropSchemaTemplate: ({ request: { name } }, { session }) =>
    change(session, { kind: "dropTemplate", template: nameOf(session, name) }),
  setSchemaTemplate: ({ request: { name, path } }, { session }) =>
    change(session, { kind: "setTemplate", template: nameOf(session, name), path: pathOf(session, path) }),
  unsetSchemaTemplate: ({ request: { name, path } }, { session }) =>
    change(session, { kind: "unsetTemplate", template: nameOf(session, name), path: pathOf(session, path) }),
  setUsingTemplate: ({ request: { device } }, { session }) =>
    change(session, { kind: "activateTemplate", devices: [pathOf(session, device)] }),
  createTimeseriesUsingSchemaTemplate: ({ request: { devices } }, { session }) =>
    change(session, { kind: "activateTemplate", devices: devices.map((device) => pathOf(session, device)) }),
  unsetUsingTemplate: ({ name, path }, { session }) =>
    change(session, { kind: "deactivateTemplate", template: nameOf(session, name), devices: [session.ownPath(path)] }),
  querySchemaTemplate: async ({ request }, { session }) => ({
    ...(await answerTo(session, request)),
    status: SUCCESS,
    question: request.question,
  }),
} satisfies Partial<Calls>;
