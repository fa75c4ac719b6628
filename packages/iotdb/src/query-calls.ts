import type { SelectStatement } from "@ringtide/sql";
import { MIN_TIME } from "@ringtide/tsfile";
import { executeBatch } from "./batches.ts";
import type { Calls } from "./call-types.ts";
import type { ClientConnection } from "./connection.ts";
import type {
  AggregationRequest,
  ExecuteRequest,
  ExecuteResponse,
  LastDataRequest,
  RawDataRequest,
} from "./generated/messages.ts";
import { execute, type Form, fetchMore, isQuery } from "./queries.ts";
import { describeSeries } from "./schema-calls.ts";
import { aggregateItem, selectOf, seriesItem, windowsOf } from "./selects.ts";
import { at, sideBySide } from "./side-by-side.ts";
import { SUCCESS } from "./status.ts";

/** The statements that a call accepts. */
type Taken = "any" | "queries" | "updates";

function run(request: ExecuteRequest, client: ClientConnection, taken: Taken, form: Form): Promise<ExecuteResponse> {
  return client.admitSql([request.sql], () => runAdmitted(request, client, taken, form));
}

async function runAdmitted(
  request: ExecuteRequest,
  client: ClientConnection,
  taken: Taken,
  form: Form,
): Promise<ExecuteResponse> {
  const { sql, statement: statementId, fetchSize, timeoutMs } = request;
  const session = client.session;
  const { calls } = client.options;
  const beganMs = calls.nowMs;
  const statement = await session.parse(sql);
  const asks = isQuery(statement, client.dialect);
  if (client.dialect.writes.separatesQueries && taken === (asks ? "updates" : "queries"))
    return { status: client.statuses.refusal(`Statement is ${asks ? "" : "not "}a query statement.`) };
  const sinceMs = calls.nowMs;
  const times = { beganMs, parsedMs: sinceMs, nowMs: () => calls.nowMs };
  const response = await execute(session, { statement, sql, statementId, fetchSize, timeoutMs, form, times });
  calls.done(asks ? "query" : "write", sinceMs, statement.kind === "insert" ? statement.rows.length : 0);
  if (!asks || taken !== "updates" || response.query === undefined) return response;
  // A client that made an update call neither fetches more rows nor closes the query.
  session.closeQuery(response.query);
  return { ...response, hasMore: false };
}

/** Executes the query of a call without SQL. `what` describes it for display. */
async function select(
  request: Pick<RawDataRequest, "paths" | "statement" | "fetchSize" | "timeoutMs">,
  client: ClientConnection,
  form: Form,
  { what, statement }: { readonly what: string; readonly statement: SelectStatement },
): Promise<ExecuteResponse> {
  const { paths, statement: statementId, fetchSize, timeoutMs } = request;
  const sql = `${what} of ${paths.join(", ")}`;
  const { calls } = client.options;
  const sinceMs = calls.nowMs;
  const response = await execute(client.session, { statement, sql, statementId, fetchSize, timeoutMs, form });
  calls.done("query", sinceMs);
  return response;
}

function seriesItems({ session }: ClientConnection, paths: readonly string[]) {
  return paths.map((path) => seriesItem(session.ownPath(path)));
}

function rawData(request: RawDataRequest, client: ClientConnection, form: Form): Promise<ExecuteResponse> {
  const { from, to } = request;
  const statement = selectOf(seriesItems(client, request.paths), { from, to });
  return select(request, client, form, { what: "raw data", statement });
}

function lastData(request: LastDataRequest, client: ClientConnection, form: Form): Promise<ExecuteResponse> {
  const statement = { ...selectOf(seriesItems(client, request.paths), { from: request.from }), last: true };
  return select(request, client, form, { what: "last data", statement });
}

function aggregates(request: AggregationRequest, client: ClientConnection, form: Form): Promise<ExecuteResponse> {
  const { paths, from, to, interval, step } = request;
  const items = sideBySide(paths, request.aggregates).map((i) =>
    aggregateItem(client.session.ownPath(at(paths, i)), at(request.aggregates, i)),
  );
  const isInWindows = interval !== undefined && from !== undefined && to !== undefined;
  const statement = isInWindows
    ? { ...selectOf(items, {}), groupBy: windowsOf(from, to, interval, step) }
    : selectOf(items, { from, to });
  return select(request, client, form, { what: "aggregates", statement });
}

/** Answers JDBC's metadata requests about series. */
async function metadata(client: ClientConnection, type: string, path: string) {
  const { session } = client;
  switch (type) {
    case "COLUMN": {
      const [series] = await describeSeries(session, path);
      return series === undefined
        ? { status: client.statuses.refusal(`Path [${path}] does not exist`) }
        : { status: SUCCESS, dataType: series.type };
    }
    case "ALL_COLUMNS":
      return { status: SUCCESS, columns: (await describeSeries(session, path)).map((series) => series.path) };
    case "METADATA_IN_JSON":
      return { status: SUCCESS, json: JSON.stringify(await describeSeries(session, "root.**")) };
    default:
      return { status: client.statuses.refusal(`unknown metadata type ${type}`) };
  }
}

export const queryCalls = {
  executeStatement: ({ request }, client) => run(request, client, "any", "rows"),
  executeQueryStatement: ({ request }, client) => run(request, client, "queries", "rows"),
  executeUpdateStatement: ({ request }, client) => run(request, client, "updates", "rows"),
  executeStatementV2: ({ request }, client) => run(request, client, "any", "blocks"),
  executeQueryStatementV2: ({ request }, client) => run(request, client, "queries", "blocks"),
  executeUpdateStatementV2: ({ request }, client) => run(request, client, "updates", "blocks"),
  executeRawDataQuery: ({ request }, client) => rawData(request, client, "rows"),
  executeRawDataQueryV2: ({ request }, client) => rawData(request, client, "blocks"),
  executeLastDataQuery: ({ request }, client) => lastData(request, client, "rows"),
  executeLastDataQueryV2: ({ request }, client) => lastData(request, client, "blocks"),
  executeAggregationQuery: ({ request }, client) => aggregates(request, client, "rows"),
  executeAggregationQueryV2: ({ request }, client) => aggregates(request, client, "blocks"),
  executeFastLastDataQueryForOneDeviceV2: ({ request }, client) =>
    lastData(
      { ...request, paths: request.measurements.map((name) => `${request.device}.${name}`), from: MIN_TIME },
      client,
      "blocks",
    ),
  executeFastLastDataQueryForOnePrefixPath: ({ request }, client) =>
    lastData({ ...request, paths: [`${request.prefix.join(".")}.**`], from: MIN_TIME }, client, "blocks"),
  fetchResults: ({ request }, client) => fetchMore(client.session, request.query, request.fetchSize, "rows"),
  fetchResultsV2: ({ request }, client) => fetchMore(client.session, request.query, request.fetchSize, "blocks"),
  executeBatchStatement: ({ request }, client) =>
    client.admitSql(request.statements, () => executeBatch(client, request.statements)),
  closeOperation: ({ request }, client) => {
    const session = client.session;
    if (request.query !== undefined) session.closeQuery(request.query);
    else if (request.statement !== undefined) session.closeStatement(request.statement);
    return SUCCESS;
  },
  cancelOperation: ({ request }, client) => {
    client.session.closeQuery(request.query);
    return SUCCESS;
  },
  fetchMetadata: ({ request }, client) => metadata(client, request.type, request.path ?? "root"),
} satisfies Partial<Calls>;
