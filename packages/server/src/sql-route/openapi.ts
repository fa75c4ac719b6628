/* The OpenAPI description of http_port. docs/openapi.json is generated from it. */

import { BATCH_LIMITS } from "@ringtide/proto";
import { WATCH_LIMITS } from "@ringtide/tsfile";
import { CHOICES, LIVE_PARAMETERS, MAX_TIMEOUT_MS, NEXT_PATH, type Parameter } from "./request.ts";
import { WORKBOOK_TYPE } from "./workbook.ts";

type Part = Readonly<Record<string, unknown>>;

const TEXT = { type: "string" } as const;

const choice = (values: readonly string[]): Part => ({ ...TEXT, enum: values });
const content = (type: string, schema: Part = TEXT): Part => ({ [type]: { schema } });
const text = (description: string): Part => ({ description, content: content("text/plain") });

const SQL_PARAMETERS: Readonly<Record<Parameter, readonly [description: string, schema: Part]>> = {
  q: ["The statement, if it is not in the body.", TEXT],
  params: ["The values of the placeholders, in JSON: an object for $name, or an array for ?.", TEXT],
  format: ["CSV (default), JSON lines, an Excel workbook or an Arrow IPC stream.", choice(CHOICES.format)],
  time_format: ["ISO 8601 (default), or numbers in this unit since 1970.", choice(CHOICES.time_format)],
  zone: ["The time zone of the statement and the result. Default: the node's.", TEXT],
  consistency: ["The read consistency. Default: the node's.", choice(CHOICES.consistency)],
  timeout_ms: ["The query timeout. 0 selects the node's.", { type: "integer", minimum: 0, maximum: MAX_TIMEOUT_MS }],
  for_spreadsheets: ["In CSV, prefixes an apostrophe to text that would be a formula.", { type: "boolean" }],
};

const SQL_ERROR: Part = {
  type: "object",
  required: ["error"],
  properties: {
    error: {
      type: "object",
      required: ["code", "message", "details"],
      properties: { code: TEXT, message: TEXT, details: { type: "object" } },
    },
  },
};

const SQL_RESPONSES: Part = {
  200: {
    description:
      "The result. JSON lines are an object with the columns, an array per row, and an object with the summary or an error. CSV, Arrow or a workbook that fails later ends with a broken connection.",
    headers: {
      "Ringtide-Notes": { description: "A JSON array of notes. Later notes are in a trailer.", schema: TEXT },
      "Ringtide-Inexact": { description: "Set if mixed types cost series or digits. May be a trailer.", schema: TEXT },
      "Ringtide-Affected": { description: "Set for a statement without a result set.", schema: { type: "integer" } },
      "Ringtide-Summary": { description: "What such a statement has done, with the unit of its count.", schema: TEXT },
    },
    content: {
      ...content("text/csv"),
      ...content("application/x-ndjson"),
      [WORKBOOK_TYPE]: {},
      "application/vnd.apache.arrow.stream": {},
    },
  },
  default: {
    description: "An error. 503 has Retry-After. For invalid SQL, the details have the line and column.",
    content: content("application/json", SQL_ERROR),
  },
};

function sql(operationId: string, summary: string, needsQ: boolean): Part {
  const parameters = Object.entries(SQL_PARAMETERS).map(([name, [description, schema]]) => ({
    name,
    in: "query",
    description,
    schema,
    ...(needsQ && name === "q" && { required: true }),
  }));
  return { operationId, summary, parameters, responses: SQL_RESPONSES };
}

function live(): Part {
  const { minEveryMs, maxEveryMs, defaultEveryMs } = WATCH_LIMITS;
  const interval = { type: "integer", minimum: minEveryMs, maximum: maxEveryMs, default: defaultEveryMs };
  const described = {
    ...SQL_PARAMETERS,
    q: ["A SELECT LAST statement.", TEXT],
    every_ms: ["The time between two queries.", interval],
  };
  const parameters = LIVE_PARAMETERS.map((name) => {
    const [description, schema] = described[name];
    return { name, in: "query", description, schema, required: name === "q" };
  });
  const responses = {
    200: {
      description:
        "Server-sent events with JSON data: snapshot, then change, remove and notes. An error event ends the stream.",
      content: content("text/event-stream"),
    },
    default: SQL_RESPONSES["default"],
  };
  return { operationId: "live", summary: "Repeats a SELECT LAST, and streams what changes.", parameters, responses };
}

const listOf = (items: Part): Part => ({ type: "array", items });
const object = (properties: Part): Part => ({ type: "object", required: Object.keys(properties), properties });

function changeBatch(): Part {
  const time = { ...TEXT, description: "An integer in the batch's precision. Both ends of a range are inclusive." };
  const row = { type: "array", description: "The device, the time, and a value or null for each column.", items: {} };
  const changes = [
    object({ kind: choice(["rows"]), columns: listOf(object({ name: TEXT, type: TEXT })), rows: listOf(row) }),
    object({ kind: choice(["delete"]), from: time, to: time, measurements: listOf(TEXT), devices: listOf(TEXT) }),
    object({
      kind: choice(["gap"]),
      cause: choice(["expired", "deletions", "damage", "fork"]),
      from: time,
      to: time,
      devices: { type: ["array", "null"], items: TEXT, description: "Null if any device may be affected." },
    }),
  ];
  return object({
    token: TEXT,
    hasMore: { type: "boolean" },
    precision: choice(["ms", "us", "ns"]),
    changes: listOf({ oneOf: changes }),
  });
}

function nextChanges(): Part {
  const { maxWaitMs, minBytes, maxBytes } = BATCH_LIMITS;
  const wait = { type: "integer", minimum: 0, maximum: maxWaitMs, default: 0 };
  const size = { type: "integer", minimum: minBytes, maximum: maxBytes, default: maxBytes };
  const ack = "The token of the last applied batch. Without it, the caller takes over at the saved position.";
  return {
    operationId: "nextChanges",
    summary: "Acknowledges a batch of a subscription, and returns the next one.",
    parameters: [
      { name: "name", in: "path", required: true, description: "The subscription.", schema: TEXT },
      { name: "ack", in: "query", description: ack, schema: TEXT },
      { name: "wait_ms", in: "query", description: "How long to wait for a change.", schema: wait },
      { name: "max_bytes", in: "query", description: "The limit on the size of the changes.", schema: size },
    ],
    requestBody: {
      description: "Any of the query parameters, as a form.",
      content: content("application/x-www-form-urlencoded", { type: "object" }),
    },
    responses: {
      200: { description: "The changes, to be applied in order.", content: content("application/json", changeBatch()) },
      default: { description: "An error. 503 has Retry-After.", content: content("application/json", SQL_ERROR) },
    },
  };
}

const WRITES = {
  name: "writes",
  in: "query",
  description: "Also fail while the node cannot accept writes. The value may be omitted.",
  schema: { type: "boolean" },
};

function probe(operationId: string, summary: string, parameters: readonly Part[] = []): Part {
  return {
    get: {
      operationId,
      summary,
      parameters,
      security: [],
      responses: { 200: text("Yes."), 503: text("No, and why.") },
    },
  };
}

function lines(operationId: string, version: number, database: string, precisions: readonly string[]): Part {
  const parameters = [
    { name: database, in: "query", required: true, description: "The database below root.", schema: TEXT },
    { name: "precision", in: "query", description: `Default: ${precisions[0]}.`, schema: choice(precisions) },
  ];
  const error = {
    description: "An error. After 400 for bad lines, the other lines are written. After 503, send the body again.",
    content: content("application/json", { type: "object" }),
  };
  return {
    post: {
      operationId,
      summary: `Writes line protocol, as InfluxDB ${version} does.`,
      parameters,
      requestBody: { description: "Lines in UTF-8, optionally with gzip.", content: content("text/plain") },
      responses: { 204: { description: "All lines are committed." }, default: error },
    },
  };
}

function prometheus(operationId: string, kind: "write" | "read"): Part {
  const parameters = [
    { name: "db", in: "query", description: "The database below root. Default: prometheus.", schema: TEXT },
    { name: "rp", in: "query", description: "The retention policy. Default: that of the database.", schema: TEXT },
  ];
  const message = (description: string): Part => ({ description, content: { "application/x-protobuf": {} } });
  const success =
    kind === "write"
      ? { 204: { description: "All samples are committed." } }
      : { 200: message("A ReadResponse with samples, compressed with Snappy.") };
  return {
    post: {
      operationId,
      summary: `Prometheus's remote ${kind}.`,
      parameters,
      requestBody: message("A request of version 1.0, compressed with Snappy."),
      responses: { ...success, default: text("An error, on one line. After 503, send the body again.") },
    },
  };
}

const INFLUXQL_PARAMETERS: Readonly<Record<string, readonly [description: string, schema: Part]>> = {
  q: ["The statements, separated by semicolons.", TEXT],
  db: ["The database of statements that name none.", TEXT],
  rp: ["The retention policy of statements that name none. Default: that of the database.", TEXT],
  epoch: ["Times as numbers in this unit since 1970. Default: RFC 3339.", choice(["ns", "u", "ms", "s", "m", "h"])],
  params: ["A JSON object with the values of the names after $.", TEXT],
  chunked: ["A line of JSON for each chunk of a series.", { type: "boolean" }],
  chunk_size: ["The most rows in a chunk. Default: 10000.", { type: "integer", minimum: 1 }],
  pretty: ["Indents the JSON.", { type: "boolean" }],
};

function influxql(operationId: string, summary: string): Part {
  const parameters = Object.entries(INFLUXQL_PARAMETERS).map(([name, [description, schema]]) => {
    return { name, in: "query", description, schema };
  });
  const json = (description: string): Part => ({
    description,
    content: content("application/json", { type: "object" }),
  });
  const responses = {
    200: json(
      "The results, in the form of InfluxDB 1.x, or as CSV or MessagePack if Accept asks for it. The last may have an error. A later failure breaks the connection.",
    ),
    default: json("An error of the whole request. 503 has Retry-After."),
  };
  return { operationId, summary, parameters, responses };
}

export const OPENAPI = {
  openapi: "3.1.0",
  info: { title: "Ringtide HTTP API", version: "1", license: { name: "Apache-2.0", identifier: "Apache-2.0" } },
  servers: [{ url: "/" }],
  security: [{ basic: [] }, { bearer: [] }, { user: [], password: [] }, {}],
  components: {
    securitySchemes: {
      basic: { type: "http", scheme: "basic" },
      bearer: { type: "http", scheme: "bearer", bearerFormat: "a token from CREATE TOKEN, or USER:PASSWORD" },
      user: { type: "apiKey", in: "query", name: "u" },
      password: { type: "apiKey", in: "query", name: "p" },
    },
  },
  paths: {
    "/sql": {
      get: sql("query", "Runs a statement that changes nothing.", true),
      post: {
        ...sql("execute", "Runs any statement.", false),
        requestBody: {
          description: "One statement in UTF-8, or a JSON object with q, params and any of the other parameters.",
          content: { ...content("text/plain"), ...content("application/json", { type: "object" }) },
        },
      },
    },
    "/live": { get: live() },
    [NEXT_PATH]: { post: nextChanges() },
    "/query": {
      get: influxql("influxqlQuery", "Runs SELECT and SHOW in InfluxQL."),
      post: {
        ...influxql("influxqlExecute", "Runs SELECT, SHOW and CREATE DATABASE in InfluxQL."),
        requestBody: {
          description: "Any of the parameters, as a form.",
          content: content("application/x-www-form-urlencoded", { type: "object" }),
        },
      },
    },
    "/write": lines("writeV1", 1, "db", ["n", "u", "ms", "s", "m", "h"]),
    "/api/v2/write": lines("writeV2", 2, "bucket", ["ns", "us", "ms", "s"]),
    "/api/v3/write_lp": lines("writeV3", 3, "db", ["auto", "nanosecond", "microsecond", "millisecond", "second"]),
    "/api/v1/write": prometheus("remoteWrite", "write"),
    "/api/v1/read": prometheus("remoteRead", "read"),
    "/api/v1/prom/write": prometheus("remoteWriteAsInfluxDb", "write"),
    "/api/v1/prom/read": prometheus("remoteReadAsInfluxDb", "read"),
    "/health": probe("health", "Tells whether the process responds.", [WRITES]),
    "/ready": probe("ready", "Tells whether the node serves clients.", [WRITES]),
    "/safe-to-stop": probe("safeToStop", "Tells whether the node can be stopped safely."),
    "/metrics": {
      get: {
        operationId: "metrics",
        summary: "Returns the node's metrics. Needs MONITOR.",
        responses: { 200: text("The Prometheus text format."), default: text("An error.") },
      },
    },
    "/openapi.json": {
      get: {
        operationId: "openapi",
        summary: "Returns this description.",
        security: [],
        responses: { 200: { description: "OpenAPI 3.1.", content: content("application/json", { type: "object" }) } },
      },
    },
  },
} as const;
