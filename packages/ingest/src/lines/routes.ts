import { RingtideError } from "@ringtide/common";
import {
  checksWrites,
  type HttpRequest,
  type HttpResponse,
  INFLUX_HEADERS,
  INFLUX_VERSION,
  influxResponse,
  type PublicRoute,
  type Route,
} from "@ringtide/http";
import type { Caller, EndpointHost } from "@ringtide/session";
import { BatchWriter } from "../rows/batch-writer.ts";
import { BodyWrite, type LineParts } from "./body.ts";
import { ExportFile } from "./export-file.ts";
import { type ErrorForm, failure, V1_ERROR, V2_ERROR, V3_ERROR } from "./forms.ts";
import { nameCacheOf } from "./name-cache.ts";
import { finalText } from "./phrases.ts";
import { RecentLines } from "./recent-lines.ts";
import { describe, type Report } from "./report.ts";
import type { TimeUnit } from "./times.ts";

/** One version of InfluxDB's write API. */
interface Api {
  readonly path: string;
  /** The parameter that names the database. */
  readonly database: string;
  /** Its own words for `precision`. The first is the default. */
  readonly precisions: readonly string[];
  readonly error: ErrorForm;
  /** The body of the response to bad lines, if it is more than an error. */
  readonly partial?: (report: Report) => object;
}

const APIS: readonly Api[] = [
  { path: "/write", database: "db", precisions: ["n", "u", "ms", "s", "m", "h"], error: V1_ERROR },
  { path: "/api/v2/write", database: "bucket", precisions: ["ns", "us", "ms", "s"], error: V2_ERROR },
  {
    path: "/api/v3/write_lp",
    database: "db",
    precisions: ["auto", "nanosecond", "microsecond", "millisecond", "second"],
    error: V3_ERROR,
    partial: (report) => ({
      error: finalText(
        `partial write of line protocol occurred: ${summaryOf(report)}${adviceFor(report)}`,
        report.codes,
      ),
      data: report.first.map(({ origin, message, text = "" }) => {
        return { original_line: text, line_number: origin, error_message: message };
      }),
    }),
  },
];

/** Every version takes the words of all, because clients mix them and none is ambiguous. */
const UNITS = new Map<string, TimeUnit>([
  ...(["ns", "us", "ms", "s", "m", "h", "auto"] as const).map((unit) => [unit, unit] as const),
  ["n", "ns"],
  ["u", "us"],
  ["µ", "us"],
  ["nanosecond", "ns"],
  ["microsecond", "us"],
  ["millisecond", "ms"],
  ["second", "s"],
]);

/** Returns the routes that write line protocol. */
export function lineRoutes(host: EndpointHost): readonly Route<Caller>[] {
  const cache = nameCacheOf(host);
  let recent: RecentLines | undefined;
  const recentLines = (): RecentLines => {
    recent ??= new RecentLines();
    return recent;
  };
  const parts: LineParts = { host, cache, recentLines, writer: new BatchWriter(host, "line") };
  return APIS.map(
    (api): Route<Caller> => ({
      path: api.path,
      methods: ["POST"],
      hasDeadline: true,
      handle: (request: HttpRequest, caller: Caller) => write(parts, api, request, caller),
      errorResponse: (error, status) => failure(host, api.error, error, status),
    }),
  );
}

async function write(parts: LineParts, api: Api, request: HttpRequest, caller: Caller): Promise<HttpResponse> {
  const { query } = request;
  const database = query.get(api.database) ?? "";
  if (database === "")
    throw invalid(`${api.database === "db" ? "database" : "bucket"} is required: add ?${api.database}=NAME to the URL`);
  const precision = query.get("precision") || (api.precisions[0] as string);
  const unit = UNITS.get(precision);
  if (unit === undefined)
    throw invalid(`invalid precision '${precision.slice(0, 20)}': use ${api.precisions.join(", ")}`);
  if (query.get("accept_partial")?.toLowerCase() === "false")
    throw new RingtideError(
      "UNSUPPORTED",
      "accept_partial=false is not supported, because groups commit separately: remove it",
    );
  const policy = query.get("rp") ?? "";
  const file = new ExportFile(database, policy, caller.node.cluster.metaState.policies.pathOf(database, policy));
  const isAssumed = unit === "ns" && !query.get("precision");
  const body = new BodyWrite(parts, caller, file, isAssumed ? undefined : unit, {
    user: caller.principal.name,
    protocol: "line",
    abandoned: (isOverloaded: boolean) => request.abandoned(isOverloaded),
  });
  const declaredBytes = Number(request.header("content-length") ?? 0);
  const chunks = request.chunks((memory) => body.waitForMemory(memory, declaredBytes));
  const report = await body.run(chunks, (bytes) => request.keepOnly(bytes));
  if (report.badLines === 0) return { status: 204, headers: INFLUX_HEADERS };
  // Some senders repeat a batch after 403, so it is only for a body of which nothing can be written.
  const isForbidden = report.points === 0 && report.codes.size === 1 && report.codes.has("NO_PERMISSION");
  const status = isForbidden ? 403 : 400;
  const lines = report.first.map(describe).join("\n");
  const text = `${isForbidden ? "forbidden" : "partial write"}: ${summaryOf(report)}: ${lines}${adviceFor(report)}`;
  const message = `${finalText(text, report.codes)} dropped=${report.badLines}`;
  return influxResponse(status, api.partial?.(report) ?? api.error(message, status), message);
}

function summaryOf({ badLines, first, points }: Report): string {
  const named = badLines > first.length ? `; the first ${first.length}` : "";
  return `${badLines} ${badLines === 1 ? "line has" : "lines have"} errors, ${points} ${points === 1 ? "point was" : "points were"} written${named}`;
}

function adviceFor({ hasLossIn1970 }: Report): string {
  return hasLossIn1970
    ? "; some times are in January 1970: set the parameter precision to the unit of the timestamps, such as precision=s or precision=ms"
    : "";
}

function invalid(message: string): RingtideError {
  return new RingtideError("REQUEST_INVALID", message);
}

/**
 * Returns InfluxDB's `/ping` and `/health`. Both fail with 503 while the node does not serve clients, and with `?writes`
 * also while it cannot accept writes.
 */
export function influxProbes(host: EndpointHost): readonly Route<Caller>[] {
  const probe = (path: string, respond: (request: HttpRequest) => HttpResponse): PublicRoute => ({
    path,
    methods: ["GET"],
    isPublic: true,
    handle: (request) => {
      host.serving();
      const problem = checksWrites(request) ? host.writeProblem() : undefined;
      return problem === undefined ? respond(request) : influxResponse(503, health("fail", problem));
    },
    errorResponse: ({ message }, status) => influxResponse(status, health("fail", message)),
  });
  return [
    probe("/ping", ({ query }) =>
      ["", "0", "false"].includes(query.get("verbose") ?? "")
        ? { status: 204, headers: INFLUX_HEADERS }
        : influxResponse(200, { version: INFLUX_VERSION }),
    ),
    probe("/health", () => influxResponse(200, health("pass", host.writeProblem() ?? "ready for queries and writes"))),
  ];
}

function health(status: "pass" | "fail", message: string): object {
  return { name: "influxdb", message, status, checks: [], version: INFLUX_VERSION };
}
