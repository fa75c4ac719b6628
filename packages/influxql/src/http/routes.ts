import { type Clock, Exclusive, inTurns, RingtideError, withLateTimers } from "@ringtide/common";
import {
  type HttpRequest,
  type HttpResponse,
  INFLUX_HEADERS,
  influxResponse,
  notesHeader,
  type Route,
} from "@ringtide/http";
import type { Caller, EndpointHost } from "@ringtide/session";
import { splitText } from "@ringtide/sql";
import { NamesCache } from "../names/index.ts";
import { remoteReadRoutes } from "../prometheus/routes.ts";
import { parseQuery } from "../syntax/parse.ts";
import { PreparedQueries } from "../syntax/prepared.ts";
import { NO_FLUX } from "../syntax/refusals.ts";
import { refuseWritesFromPages } from "./browser-guard.ts";
import { countFailure, Execution } from "./execution.ts";
import { errorInFormat, messagePackMemory, writerFor } from "./formats.ts";
import { indenter } from "./indenter.ts";
import { formOf, readRequest } from "./request.ts";
import type { ResponseMemory } from "./response-memory.ts";

const HEADERS = { ...INFLUX_HEADERS, "content-type": "application/json" } as const;
/** The tree of a query is up to a hundred times as large as its text, so longer ones are parsed one at a time. */
const LONG_QUERY = 16_384;
/** A larger body is streamed, so that its memory is counted until the client has read it. */
const MAX_WHOLE_BYTES = 128 * 1024;

interface Shared {
  readonly host: EndpointHost;
  readonly statementClock: Clock;
  readonly names: NamesCache;
  readonly prepared: PreparedQueries;
  readonly longQueries: Exclusive;
  readonly memory: ResponseMemory;
}

/** Returns InfluxDB's `/query`, the route that refuses Flux, and Prometheus's remote read, which shares the names. */
export function influxqlRoutes(host: EndpointHost): readonly Route<Caller>[] {
  const shared = {
    host,
    statementClock: withLateTimers(host.clock),
    names: new NamesCache(host.clock),
    prepared: new PreparedQueries(),
    longQueries: new Exclusive(),
    memory: messagePackMemory(),
  };
  const failure = (form: (text: string) => object) => (error: RingtideError, status: number) => {
    countFailure(host, error);
    const response = influxResponse(status, form(`${error.message} (${error.code})`), error.message);
    return { ...response, headers: { ...response.headers, ...HEADERS } };
  };
  const queryFailure = failure((error) => ({ error }));
  return [
    {
      path: "/query",
      methods: ["GET", "POST"],
      handle: (request: HttpRequest, caller: Caller) => answer(shared, request, caller),
      errorResponse: (error, status, request) => errorInFormat(queryFailure(error, status), request),
    },
    {
      path: "/api/v2/query",
      methods: ["POST"],
      handle: () => Promise.reject(new RingtideError("UNSUPPORTED", NO_FLUX)),
      // Clients of version 2 show `message`, and those of version 1.8 show `error`.
      errorResponse: failure((message) => ({ code: "invalid", message, error: message })),
    },
    ...remoteReadRoutes(shared),
  ];
}

async function answer(
  { host, statementClock, names, prepared, longQueries, memory }: Shared,
  request: HttpRequest,
  caller: Caller,
): Promise<HttpResponse> {
  const asked = readRequest(request, request.method === "POST" ? await formOf(request) : undefined);
  const text = asked.parameters.size === 0 ? splitText("", asked.text) : undefined;
  let statements = text && prepared.get(text);
  if (statements === undefined) {
    const parse = () => inTurns(host.clock, parseQuery(asked.text, asked.parameters));
    statements = await (asked.text.length > LONG_QUERY ? longQueries.run(parse) : parse());
    if (text !== undefined) prepared.add(text, statements);
  }
  refuseWritesFromPages(request, statements);
  const hold = memory.account(caller.principal.name, request.signal);
  const writer = writerFor(asked, caller.node.cluster.record.precision, hold);
  const execution = new Execution({ host, statementClock, names, caller, asked, writer, signal: request.signal });
  const pieces = execution.pieces(statements);
  const format = asked.isPretty ? indenter() : (piece: Uint8Array) => piece;
  const first = await pieces.next().catch((error: unknown) => {
    hold(0);
    throw error;
  });
  const notes = notesHeader(Array.from(execution.notes), "see SHOW DELETIONS in SQL");
  const headers = { ...HEADERS, ...notes, "content-type": asked.format };
  if (first.done === true && first.value.length <= MAX_WHOLE_BYTES) {
    hold(0);
    return { status: 200, headers, body: format(first.value) };
  }
  // A body that is dropped unread, as for HEAD, aborts the request's signal, which ends the statement.
  async function* body(): AsyncGenerator<Uint8Array> {
    try {
      for (let step: IteratorResult<Uint8Array, Uint8Array> = first; ; step = await pieces.next()) {
        yield format(step.value);
        if (step.done === true) return;
      }
    } finally {
      hold(0);
    }
  }
  return { status: 200, headers, body: body() };
}
