import { databasePath, hasCode, nameOfPlainNode, RingtideError, splitPath } from "@ringtide/common";
import type { HttpRequest, HttpResponse, Route } from "@ringtide/http";
import type { Caller, DoorHost } from "@ringtide/session";
import { valuesIn } from "@ringtide/tsfile";
import { failure, jsonResponse, V1_ERROR } from "./forms.ts";

const MAX_FORM_BYTES = 64 * 1024;
const SHOW_DATABASES = /^show\s+databases$/i;
const CREATE_DATABASE = /^create\s+database\s+(?:(\w+)|"((?:[^"\\\n]|\\["\\n])+)")$/i;

/** Returns InfluxDB's `/query`, with the two statements that senders use before they write. */
export function queryRoute(host: DoorHost): Route<Caller> {
  return {
    path: "/query",
    methods: ["GET", "POST"],
    handle: (request: HttpRequest, caller: Caller) => answer(host, request, caller),
    errorResponse: (error, status) => failure(host, V1_ERROR, error, status),
  };
}

async function answer(host: DoorHost, request: HttpRequest, caller: Caller): Promise<HttpResponse> {
  const form = new URLSearchParams(request.method === "POST" ? await request.text(MAX_FORM_BYTES) : "");
  const statement = (form.get("q") ?? request.query.get("q") ?? "").trim().replace(/;$/, "").trimEnd();
  if (statement === "") throw new RingtideError("REQUEST_INVALID", 'missing required parameter "q"');
  const sinceMs = host.calls.nowMs;
  if (SHOW_DATABASES.test(statement)) {
    const values = (await databases(request, caller)).map((name) => [name]);
    host.calls.done("query", sinceMs);
    const series = { name: "databases", columns: ["name"], ...(values.length > 0 && { values }) };
    return jsonResponse(200, { results: [{ statement_id: 0, series: [series] }] });
  }
  const [, bare, quoted] = CREATE_DATABASE.exec(statement) ?? [];
  const name = bare ?? quoted?.replaceAll(/\\(.)/g, (_, char: string) => (char === "n" ? "\n" : char));
  if (name === undefined) {
    // Only the keywords are repeated, because the rest may be a password.
    const words = /^(?:(?:show|create|drop|alter)\s+)?\w{1,20}/i.exec(statement)?.[0].toUpperCase() ?? "this statement";
    const what = /^(?:CREATE\s+DATABASE|SHOW\s+DATABASES)$/.test(words) ? `this form of ${words}` : words;
    throw new RingtideError(
      "UNSUPPORTED",
      `${what} is not supported: /query takes one CREATE DATABASE name or SHOW DATABASES. Use SQL with POST /sql`,
    );
  }
  if (request.method !== "POST") throw new RingtideError("REQUEST_INVALID", "CREATE DATABASE needs a POST request");
  await caller.node.sessions.shared.inTime(create(host, request, caller, databasePath(name)));
  host.calls.done("write", sinceMs);
  return jsonResponse(200, { results: [{ statement_id: 0 }] });
}

/** Telegraf creates its database at every start. A user who may insert there could also create it by inserting. */
async function create(host: DoorHost, request: HttpRequest, caller: Caller, path: string): Promise<void> {
  const { principal, node } = caller;
  const { metaState, data } = node.cluster;
  const mayInsert = node.sessions.mayInsert(principal, path);
  if (mayInsert && metaState.storageGroupOf(path) !== undefined) return;
  try {
    if (mayInsert && host.config.enableAutoCreateSchema) await data.createStorageGroupFor(path);
    else await execute(request, caller, `CREATE DATABASE ${path}`);
  } catch (error) {
    if (!hasCode(error, "STORAGE_GROUP_EXISTS")) throw error;
  }
}

/** Lists the storage groups directly below root that the user may see. */
async function databases(request: HttpRequest, caller: Caller): Promise<readonly string[]> {
  const names = new Set<string>();
  const result = await execute(request, caller, "SHOW DATABASES");
  if (result.kind === "rows")
    for await (const { columns } of result.rows.batches)
      for (const path of columns.slice(0, 1).flatMap(valuesIn))
        names.add(nameOfPlainNode(splitPath(String(path))[1] ?? ""));
  return [...names];
}

function execute({ signal }: HttpRequest, { principal, node: { sessions } }: Caller, sql: string) {
  const session = sessions.requestSession({ session: 0, principal, zone: "" });
  return sessions.execute(session, {
    sql,
    statementId: 1,
    numbering: undefined,
    timeoutMs: 0,
    consistency: undefined,
    signal,
  });
}
