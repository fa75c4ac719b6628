/* Logs browsers in and out. It ignores the Authorization header, which a browser repeats until it is closed. */

import { ROOT_USER } from "@ringtide/cluster";
import { RingtideError, VERSION, within } from "@ringtide/common";
import { type HttpRequest, type HttpResponse, isFromConsole, type LoggedIn, type UserRoute } from "@ringtide/http";
import type { ConsoleSession } from "@ringtide/proto";
import { type Caller, type EndpointHost, type Principal, type ServingNode, stillBehind } from "@ringtide/session";
import type { Readiness } from "../readiness.ts";
import { bodyOf, errorResponse, jsonResponse } from "./call.ts";
import { cookieHeader, tokensOf } from "./cookie.ts";
import { SessionReports } from "./session.ts";
import { LIFETIME_MS, Tokens } from "./tokens.ts";

/** Holds the longest user name and password. */
const MAX_FORM_BYTES = 4096;
/** How long a call waits for a node that has been away to catch up. */
const CATCH_UP_MS = 2000;
const LOGGED_OUT: ConsoleSession = { release: VERSION };

export class ConsoleLogins {
  readonly #host: EndpointHost;
  readonly #tokens: Tokens;

  constructor(host: EndpointHost, dataDirectory: string) {
    this.#host = host;
    // By this machine's clock, a boot in 1970 or years ahead would end all logins, also those of wall screens.
    const clock = { wallMs: (): number => Math.floor(host.serving().cluster.time.nowMs) };
    this.#tokens = new Tokens({ clock, random: host.random, logger: host.logger }, dataDirectory);
  }

  /** Authenticates a request of the console. It is not audited, because only the form checks a password. */
  async logIn(request: HttpRequest): Promise<LoggedIn<Caller>> {
    const node = this.#host.serving();
    // A node that was down or cut off may not know yet that a password has changed.
    const catchUp = node.cluster.metaFreshness.pending();
    if (catchUp !== undefined) await within(catchUp, this.#host.clock, CATCH_UP_MS, stillBehind);
    const found = await this.#find(request, node);
    if (found === undefined) throw notLoggedIn();
    // This confirms with the other nodes that root still has no password, as for every other client.
    if (!found.hasPassword)
      await node.sessions.logIn({ user: "", password: "", from: request.from, endpoint: "http", hasDeadline: true });
    return found;
  }

  /** Returns the user of the first token that is valid. */
  async userOf(tokens: readonly string[], { cluster }: ServingNode): Promise<string | undefined> {
    for (const token of tokens) {
      const user = await this.#tokens.userOf(token, (name) => cluster.metaState.access.credentialOf(name));
      if (user !== undefined) return user;
    }
    return undefined;
  }

  routes(readiness: Readiness): readonly UserRoute<Caller>[] {
    const reports = new SessionReports();
    const sessionOf = ({ isTls = false }: HttpRequest, { principal }: Caller): Promise<ConsoleSession> =>
      reports.of(readiness.require(), principal, isTls);
    return [
      {
        path: "/console/session",
        methods: ["GET"],
        logIn: (request) => this.#logInFromMemory(request),
        handle: async (request, caller) => jsonResponse(await sessionOf(request, caller)),
        errorResponse: orLoggedOut,
      },
      {
        path: "/console/login",
        methods: ["POST"],
        logIn: (request) => this.#logInByForm(request),
        handle: async (request, caller) =>
          jsonResponse(await sessionOf(request, caller), await this.#begin(request, caller)),
        errorResponse,
      },
      {
        path: "/console/renew",
        methods: ["POST"],
        logIn: (request) => this.#logInFromMemory(request),
        handle: async (request, { node }) => jsonResponse({}, await this.#renew(request, node)),
        errorResponse,
      },
      {
        path: "/console/logout",
        methods: ["POST"],
        logIn: (request) => this.#logInFromMemory(request),
        handle: async (request) => {
          await this.#revoke(request);
          return jsonResponse(LOGGED_OUT, cookieHeader(request, "", 0));
        },
        errorResponse: orLoggedOut,
      },
    ];
  }

  /** For the routes that show no data. It waits only before it declares a token invalid. */
  async #logInFromMemory(request: HttpRequest): Promise<LoggedIn<Caller>> {
    const found = await this.#find(request, this.#host.serving());
    if (found !== undefined) return found;
    if (tokensOf(request).length > 0) return this.logIn(request);
    throw notLoggedIn();
  }

  async #find(request: HttpRequest, node: ServingNode): Promise<LoggedIn<Caller> | undefined> {
    const { access } = node.cluster.metaState;
    const as = (name: string): LoggedIn<Caller> =>
      loggedIn(node, { name, credential: access.credentialOf(name), from: request.from, endpoint: "http" });
    const user = await this.userOf(tokensOf(request), node);
    if (user !== undefined) return as(user);
    if (!access.isOpen) return undefined;
    // Users with a password may log in from anywhere, so other machines get the form.
    return { ...as(ROOT_USER), ...(access.hasUsers && { refusal: notLoggedIn }) };
  }

  async #logInByForm(request: HttpRequest): Promise<LoggedIn<Caller>> {
    const node = this.#host.serving();
    const { user, password } = await bodyOf(request, MAX_FORM_BYTES);
    if (!isFromConsole(request) || typeof user !== "string" || typeof password !== "string")
      throw new RingtideError(
        "REQUEST_INVALID",
        "a login needs the header ringtide-console, and the strings user and password",
      );
    // No name begins or ends with a space, and the keyboards of phones add one.
    const given = { user: user.trim(), password, from: request.from, endpoint: "http", hasDeadline: true } as const;
    return loggedIn(node, await node.sessions.logIn(given));
  }

  /** Replaces the browser's login. Root without a password needs no cookie. */
  async #begin(request: HttpRequest, { node, principal }: Caller): Promise<HttpResponse["headers"]> {
    await this.#revoke(request);
    if (principal.credential === undefined) return undefined;
    node.sessions.noteLogIn(principal);
    return cookieHeader(request, await this.#tokens.issue(principal.name, principal.credential), LIFETIME_MS);
  }

  /** Keeps a wall screen logged in. The cookie is set again, because it expires too. */
  async #renew(request: HttpRequest, node: ServingNode): Promise<HttpResponse["headers"]> {
    for (const token of tokensOf(request)) {
      if ((await this.userOf([token], node)) === undefined) continue;
      await this.#tokens.renew(token);
      return cookieHeader(request, token, LIFETIME_MS);
    }
    return undefined;
  }

  async #revoke(request: HttpRequest): Promise<void> {
    for (const token of tokensOf(request)) await this.#tokens.revoke(token);
  }
}

export function loggedIn(node: ServingNode, principal: Principal): LoggedIn<Caller> {
  return { caller: { node, principal }, hasPassword: principal.credential !== undefined };
}

/** A browser would log status 401 as an error, although a page without a login is normal. */
function orLoggedOut(error: RingtideError, status: number, request: HttpRequest): HttpResponse {
  if (error.code !== "UNAUTHENTICATED") return errorResponse(error, status);
  const session: ConsoleSession = tokensOf(request).length > 0 ? { ...LOGGED_OUT, hasEnded: true } : LOGGED_OUT;
  return jsonResponse(session);
}

function notLoggedIn(): RingtideError {
  return new RingtideError("UNAUTHENTICATED", "this browser is not logged in, or its login has ended: log in");
}
