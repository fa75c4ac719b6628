/* Saves a result as a file. A browser's download cannot carry the console's header, so it gets a one-time URL. */

import { assert, hasCode, RingtideError, ticksOf } from "@ringtide/common";
import type { HttpRequest, HttpResponse, UserRoute } from "@ringtide/http";
import type { ConsoleDownload, JsonObject } from "@ringtide/proto";
import { earlier, later, withinRange } from "@ringtide/query";
import type { Caller, EndpointHost, Principal, ServingNode } from "@ringtide/session";
import { callsIn, isAggregate, type SelectStatement, type Statement } from "@ringtide/sql";
import { MAX_TIME, MIN_TIME } from "@ringtide/tsfile";
import { requestOfFields, type SqlRequest } from "../sql-route/request.ts";
import { parseDownload, requireFit, SqlRoute } from "../sql-route/sql-route.ts";
import { bodyOf, errorResponse, jsonResponse } from "./call.ts";
import { type MeterEnds, readMeterEnds, withoutSilence } from "./dashboards/silent-meters.ts";
import { DownloadStates } from "./download-states.ts";
import { catchUpAfterAbsence, loggedIn } from "./login.ts";

const TICKET_MS = 30_000;
const TICKET_BYTES = 32;
/** The limits on downloads that have not started. Each holds its statement. */
const MAX_PER_USER = 8;
const MAX_IN_ALL = 64;
const MAX_BODY_BYTES = 1024 * 1024;
const CALL = "download";
const CALL_MS = 5000;

interface Ticket {
  readonly principal: Principal;
  /** The body of the request that prepared it. */
  readonly fields: JsonObject;
  readonly untilMs: number;
}

export class Downloads {
  readonly #host: EndpointHost;
  readonly #sql: SqlRoute;
  readonly #tickets = new Map<string, Ticket>();
  readonly #started = new WeakMap<HttpRequest, JsonObject>();
  readonly #states = new DownloadStates();

  constructor(host: EndpointHost) {
    this.#host = host;
    this.#sql = new SqlRoute(host);
  }

  get routes(): readonly UserRoute<Caller>[] {
    const path = "/console/download";
    const prepare: UserRoute<Caller> = {
      path,
      methods: ["POST"],
      handle: async (request, caller) => jsonResponse(await this.#prepare(request, caller)),
      errorResponse,
    };
    const stream: UserRoute<Caller> = {
      path,
      methods: ["GET"],
      logIn: async (request) => {
        const node = this.#host.serving();
        await catchUpAfterAbsence(node, this.#host);
        const { principal, fields } = await this.#redeem(ticketOf(request), node);
        // Another node may have prepared it for a login that this one does not know yet.
        if (!isCurrent(node, principal)) await node.sessions.catchUpForToken();
        if (!isCurrent(node, principal)) throw loginEnded();
        this.#started.set(request, fields);
        return loggedIn(node, principal);
      },
      handle: (request, caller) => this.#states.follow(ticketOf(request), caller, () => this.#send(request, caller)),
      // Status 401 would open the browser's own login dialog.
      errorResponse: (error, status) => errorResponse(error, status === 401 ? 403 : status),
    };
    const state: UserRoute<Caller> = {
      path: `${path}-state`,
      methods: ["POST"],
      handle: async (request, caller) => {
        const id = String((await bodyOf(request, MAX_BODY_BYTES))["ticket"]);
        const isWaiting = (this.#tickets.get(id)?.untilMs ?? 0) > this.#host.clock.monotonicMs();
        return jsonResponse(isWaiting ? { state: "running" } : await this.#states.find(id, caller));
      },
      errorResponse,
    };
    return [prepare, stream, state];
  }

  async #send(request: HttpRequest, caller: Caller): Promise<HttpResponse> {
    const fields = this.#started.get(request);
    assert(fields !== undefined, "the login has redeemed the ticket");
    const { asked, statement } = await queryOf(fields, request, caller);
    const ends = fields["endsMeters"] === true ? await meterEndsOf(statement, asked, request, caller) : undefined;
    const response = await this.#sql.run(asked, request, caller, statement, (result) =>
      result.kind === "rows" ? withoutSilence(result, ends) : result,
    );
    const time = new Date(this.#host.clock.wallMs()).toISOString().replaceAll(/[-:]|\.\d+/g, "");
    const attachment = { "content-disposition": `attachment; filename="ringtide-${time}.${asked.format}"` };
    return { ...response, headers: { ...response.headers, ...attachment } };
  }

  async #prepare(request: HttpRequest, caller: Caller): Promise<ConsoleDownload> {
    const { clock, random } = this.#host;
    const { principal } = caller;
    const fields = await bodyOf(request, MAX_BODY_BYTES);
    const { asked, statement } = await queryOf(fields, request, caller);
    await requireFit(statement, asked, request, caller);
    const nowMs = clock.monotonicMs();
    for (const [id, { untilMs }] of this.#tickets) if (untilMs <= nowMs) this.#tickets.delete(id);
    const own = [...this.#tickets.values()].filter((ticket) => ticket.principal.name === principal.name);
    if (own.length >= MAX_PER_USER || this.#tickets.size >= MAX_IN_ALL)
      throw new RingtideError("OVERLOADED", `too many downloads have not started: retry in ${TICKET_MS / 1000} s`);
    const { self, consoleCalls } = caller.node.cluster;
    const id = `${self}.${Buffer.from(random.bytes(TICKET_BYTES)).toString("base64url")}`;
    this.#tickets.set(id, { principal, fields, untilMs: nowMs + TICKET_MS });
    consoleCalls.handle(CALL, async (other: string) => this.#take(other, caller.node));
    return { ticket: id, url: `console/download?ticket=${id}` };
  }

  /** A ticket begins with the node that holds it. A load balancer may send the download to another one. */
  async #redeem(id: string, node: ServingNode): Promise<Ticket> {
    const { consoleCalls } = node.cluster;
    const holder = consoleCalls.peers.find((peer) => id.startsWith(`${peer}.`));
    const ticket =
      holder === undefined ? this.#take(id, node) : await consoleCalls.ask<Ticket>(holder, CALL, id, CALL_MS);
    if (ticket !== undefined) return ticket;
    throw new RingtideError("NO_PERMISSION", "this download was already used or has expired: start it again");
  }

  #take(id: string, node: ServingNode): Ticket | undefined {
    const ticket = this.#tickets.get(id);
    this.#tickets.delete(id);
    if (ticket === undefined || ticket.untilMs <= this.#host.clock.monotonicMs()) return undefined;
    // Only this node knows whether one of its own logins has ended.
    if (!isCurrent(node, ticket.principal)) throw loginEnded();
    return ticket;
  }
}

function ticketOf({ query }: HttpRequest): string {
  return query.get("ticket") ?? "";
}

async function queryOf(
  { now, newestMs, endsMeters: _, ...fields }: JsonObject,
  request: HttpRequest,
  caller: Caller,
): Promise<{ readonly asked: SqlRequest; readonly statement: Statement }> {
  const given = requestOfFields(
    fields["format"] === "xlsx" ? fields : { ...fields, format: "csv", for_spreadsheets: true },
  );
  const statement = await parseDownload(given, request, caller);
  if (now === undefined) return { asked: given, statement };
  const isTime = typeof now === "string" && /^\d{1,19}$/.test(now) && BigInt(now) <= MAX_TIME;
  if (!isTime || !(newestMs === undefined || Number.isSafeInteger(newestMs)))
    throw new RingtideError("REQUEST_INVALID", "now must be a string with a time in ticks, and newestMs an integer");
  const asked = { ...given, now: BigInt(now) };
  if (newestMs === undefined || statement.kind !== "select" || !listsPoints(statement)) return { asked, statement };
  // An open range would also get the rows that have arrived since. Those that the page shows may be in the future.
  const newest = ticksOf(Number(newestMs) + 1, caller.node.cluster.record.precision) - 1n;
  const where = withinRange(statement.where, { from: MIN_TIME, to: earlier(later(asked.now, newest), MAX_TIME) });
  return { asked, statement: { ...statement, where } };
}

async function meterEndsOf(
  statement: Statement,
  { sql, zone, timeoutMs, consistency }: SqlRequest,
  { signal }: HttpRequest,
  { node: { sessions, cluster }, principal }: Caller,
): Promise<MeterEnds | undefined> {
  if (statement.kind !== "select") return undefined;
  const session = sessions.requestSession({ session: 0, principal, zone });
  const options = { precision: cluster.record.precision, zone: session.zone, now: cluster.time.nowTicks() };
  const how = { sql, statementId: 1, numbering: undefined, timeoutMs, consistency, mixesDevices: true, signal };
  return readMeterEnds(statement, options, async (query) => {
    const result = await sessions.perform(session, query, how);
    assert(result.kind === "rows", "a SELECT returns rows");
    return result;
  });
}

/** True if the rows have the times of their points, so that no point behind the newest row affects the result. */
function listsPoints({ last, subquery, items, fill, offset }: SelectStatement): boolean {
  if (last || subquery !== undefined || fill.length > 0 || offset > 0) return false;
  return !items.some(({ expression }) => callsIn(expression).some((call) => isAggregate(call.function)));
}

function loginEnded(): RingtideError {
  const message = "the login that started this download has ended, or its user has a new password: log in again";
  return new RingtideError("NO_PERMISSION", message);
}

function isCurrent({ sessions }: ServingNode, principal: Principal): boolean {
  try {
    sessions.requireCurrent(principal);
    return true;
  } catch (error) {
    if (hasCode(error, "UNAUTHENTICATED")) return false;
    throw error;
  }
}
