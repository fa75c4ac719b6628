import { ROOT_USER } from "@ringtide/cluster";
import { asRingtideError, assert, hasCode, RingtideError } from "@ringtide/common";
import { type HttpRequest, type HttpResponse, isFromConsole, type UserRoute } from "@ringtide/http";
import { noteText } from "@ringtide/query";
import { abortOnFailedCheck, type Caller, type EndpointHost } from "@ringtide/session";
import { type LastResult, watchLast } from "@ringtide/tsfile";
import { errorJson } from "../sql-route/formats.ts";
import { type LiveRequest, readLiveRequest } from "../sql-route/request.ts";
import { fallbackNotes } from "../sql-route/response.ts";
import { errorEvent, eventStream, RETRY_FIELD } from "./events.ts";

const MAX_STREAMS = 64;
/** The share of the streams that one user may have. Root is exempt, because everyone is root until there are users. */
const USER_SHARE = 0.75;
/** The second header keeps nginx from buffering the events. */
const HEADERS = { "content-type": "text/event-stream", "x-accel-buffering": "no" };

type LiveHost = Pick<EndpointHost, "calls" | "clock" | "config">;

/** `/live`: repeats a SELECT LAST, and sends what changed as server-sent events. */
export class LiveRoute implements UserRoute<Caller> {
  readonly path = "/live";
  readonly methods = ["GET"] as const;
  readonly #host: LiveHost;
  /** The user of each open stream. */
  readonly #streams = new Map<AbortController, string>();

  constructor(host: LiveHost) {
    this.#host = host;
  }

  async handle(request: HttpRequest, caller: Caller): Promise<HttpResponse> {
    if (isFromConsole(request)) throw new RingtideError("NO_PERMISSION", "/live does not accept the console's login");
    const live = readLiveRequest(request);
    const stream = this.#admit(request, caller.principal.name);
    try {
      const pieces = await this.#start(live, caller, stream);
      return { status: 200, headers: HEADERS, body: this.#body(pieces, stream) };
    } catch (error) {
      stream.signal.throwIfAborted();
      stream.abort();
      throw error;
    }
  }

  endStreams(reason: RingtideError): void {
    for (const stream of this.#streams.keys()) stream.abort(reason);
  }

  /** An EventSource never reconnects after a status other than 200, so it gets an error that may pass as an event. */
  errorResponse(error: RingtideError, status: number, request: HttpRequest): HttpResponse {
    this.#host.calls.failed(error);
    const mayPass = status >= 500 || hasCode(error, "QUERY_TIMEOUT", "QUERY_CANCELLED", "PATH_NOT_FOUND");
    if (mayPass && request.header("accept")?.includes(HEADERS["content-type"]) === true)
      return { status: 200, headers: HEADERS, body: RETRY_FIELD + errorEvent(error) };
    return { status, headers: { "content-type": "application/json" }, body: errorJson(error) };
  }

  /** Counts a stream until the returned controller is aborted. */
  #admit({ signal }: HttpRequest, user: string): AbortController {
    signal.throwIfAborted();
    // Streams count as requests in progress, and must leave room for writes and queries.
    const limit = Math.min(MAX_STREAMS, Math.floor(this.#host.config.maxConcurrentClientNum / 2));
    if (this.#streams.size >= limit)
      throw new RingtideError("OVERLOADED", `this node is at its limit of ${limit} live streams: use another node`);
    const userLimit = Math.ceil(limit * USER_SHARE);
    if (user !== ROOT_USER && [...this.#streams.values()].filter((other) => other === user).length >= userLimit)
      throw new RingtideError(
        "OVERLOADED",
        `user ${user} is at the limit of ${userLimit} live streams: use another node`,
      );
    const stream = new AbortController();
    this.#streams.set(stream, user);
    stream.signal.addEventListener("abort", () => this.#streams.delete(stream));
    signal.addEventListener("abort", () => stream.abort(signal.reason));
    return stream;
  }

  /** Waits for the first result, so that its errors get an HTTP status. */
  async #start(
    live: LiveRequest,
    { node, principal }: Caller,
    stream: AbortController,
  ): Promise<AsyncIterable<string>> {
    const { signal } = stream;
    const { calls, clock } = this.#host;
    const { sessions, cluster } = node;
    const { sql, timeoutMs, consistency } = live;
    const session = sessions.requestSession({ session: 0, principal, zone: live.zone });
    const statement = await sessions.parse(session, live);
    if (statement.kind !== "select" || !statement.last)
      throw new RingtideError("REQUEST_INVALID", "/live runs only SELECT LAST, such as SELECT LAST * FROM root.plant");
    // `perform` checks the privileges, but not whether the login is still valid.
    const checkLogin = (): void => {
      sessions.requireCurrent(principal);
    };
    // The next query may be an hour away.
    abortOnFailedCheck(stream, clock, checkLogin);
    let statementId = 0;
    const query = async (): Promise<LastResult> => {
      const sinceMs = calls.nowMs;
      checkLogin();
      const how = { sql, statementId: ++statementId, numbering: undefined, timeoutMs, consistency, signal };
      const result = await sessions.perform(session, statement, how);
      assert(result.kind === "rows", "SELECT LAST returns rows");
      calls.done("query", sinceMs);
      const { batches, notes = [] } = result.rows;
      return {
        batches,
        notes: () => [...(consistency === "weak" ? [] : fallbackNotes(result)), ...notes.map(noteText)],
      };
    };
    const events = watchLast(query, clock, live.everyMs, signal);
    const { value: snapshot } = await events.next();
    return eventStream(snapshot, events, { ...live, zone: session.zone, precision: cluster.record.precision }, clock);
  }

  async *#body(pieces: AsyncIterable<string>, stream: AbortController): AsyncGenerator<string> {
    const { signal } = stream;
    try {
      yield* pieces;
    } catch (error) {
      if (!signal.aborted) this.#host.calls.failed(error);
      yield errorEvent(asRingtideError(signal.aborted ? signal.reason : error));
    } finally {
      stream.abort();
    }
  }
}
