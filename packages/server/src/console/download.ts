/* Saves a result as a file. A browser's download cannot carry the console's header, so it gets a one-time URL. */

import { RingtideError } from "@ringtide/common";
import type { HttpRequest, UserRoute } from "@ringtide/http";
import type { ConsoleDownload } from "@ringtide/proto";
import type { Caller, EndpointHost, Principal } from "@ringtide/session";
import type { Statement } from "@ringtide/sql";
import { requestOfFields, type SqlRequest } from "../sql-route/request.ts";
import { prepareDownload, SqlRoute } from "../sql-route/sql-route.ts";
import { bodyOf, errorResponse, jsonResponse } from "./call.ts";
import { tokensOf } from "./cookie.ts";
import { type ConsoleLogins, loggedIn } from "./login.ts";

const TICKET_MS = 30_000;
const TICKET_BYTES = 32;
/** The limits on downloads that have not started. Each holds its statement. */
const MAX_PER_USER = 8;
const MAX_IN_ALL = 64;
const MAX_BODY_BYTES = 1024 * 1024;

interface Ticket {
  readonly principal: Principal;
  /** The tokens of the browser that asked. Empty if it needed none. */
  readonly tokens: readonly string[];
  readonly asked: SqlRequest;
  readonly statement: Statement;
  readonly untilMs: number;
}

export class Downloads {
  readonly #host: EndpointHost;
  readonly #logins: ConsoleLogins;
  readonly #sql: SqlRoute;
  readonly #tickets = new Map<string, Ticket>();

  constructor(host: EndpointHost, logins: ConsoleLogins) {
    this.#host = host;
    this.#logins = logins;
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
        const { principal, tokens } = this.#ticketOf(request);
        node.sessions.requireCurrent(principal);
        if (tokens.length > 0 && (await this.#logins.userOf(tokens, node)) !== principal.name)
          throw new RingtideError("NO_PERMISSION", "the login that started this download has ended: log in again");
        return loggedIn(node, principal);
      },
      handle: async (request, caller) => {
        const { asked, statement } = this.#ticketOf(request);
        this.#tickets.delete(request.query.get("ticket") ?? "");
        const response = await this.#sql.run(asked, request, caller, statement);
        const time = new Date(this.#host.clock.wallMs()).toISOString().replaceAll(/[-:]|\.\d+/g, "");
        const attachment = { "content-disposition": `attachment; filename="ringtide-${time}.${asked.format}"` };
        return { ...response, headers: { ...response.headers, ...attachment } };
      },
      // Status 401 would open the browser's own login dialog.
      errorResponse: (error, status) => errorResponse(error, status === 401 ? 403 : status),
    };
    return [prepare, stream];
  }

  async #prepare(request: HttpRequest, caller: Caller): Promise<ConsoleDownload> {
    const { clock, random } = this.#host;
    const { principal } = caller;
    const fields = await bodyOf(request, MAX_BODY_BYTES);
    const isWorkbook = fields["format"] === "xlsx";
    const asked = requestOfFields(isWorkbook ? fields : { ...fields, format: "csv", for_spreadsheets: true });
    // The page can show an error of this call, but not one of the download itself.
    const statement = await prepareDownload(asked, request, caller);
    const nowMs = clock.monotonicMs();
    for (const [id, { untilMs }] of this.#tickets) if (untilMs <= nowMs) this.#tickets.delete(id);
    const own = [...this.#tickets.values()].filter((ticket) => ticket.principal.name === principal.name);
    if (own.length >= MAX_PER_USER || this.#tickets.size >= MAX_IN_ALL)
      throw new RingtideError("OVERLOADED", `too many downloads have not started: retry in ${TICKET_MS / 1000} s`);
    const id = Buffer.from(random.bytes(TICKET_BYTES)).toString("base64url");
    const tokens = principal.credential === undefined ? [] : tokensOf(request);
    this.#tickets.set(id, { principal, tokens, asked, statement, untilMs: nowMs + TICKET_MS });
    return { url: `console/download?ticket=${id}` };
  }

  #ticketOf({ query }: HttpRequest): Ticket {
    const ticket = this.#tickets.get(query.get("ticket") ?? "");
    if (ticket !== undefined && ticket.untilMs > this.#host.clock.monotonicMs()) return ticket;
    throw new RingtideError("NO_PERMISSION", "this download was already used or has expired: start it again");
  }
}
