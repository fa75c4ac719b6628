/* Logs browsers in and out. It ignores the Authorization header, which a browser repeats until it is closed. */

import { ROOT_USER } from "@ringtide/cluster";
import { hasCode, RingtideError, supports, VERSION, within } from "@ringtide/common";
import { type HttpRequest, type HttpResponse, isFromConsole, type LoggedIn, type UserRoute } from "@ringtide/http";
import type { ConsoleSession } from "@ringtide/proto";
import { type Caller, type EndpointHost, type Principal, type ServingNode, stillBehind } from "@ringtide/session";
import { originOf } from "../client-origin.ts";
import type { Readiness } from "../readiness.ts";
import { bodyOf, errorResponse, jsonResponse } from "./call.ts";
import { cookieHeader, tokensOf } from "./cookie.ts";
import { SessionReports } from "./session.ts";
import { SharedLogins } from "./shared-logins.ts";
import { hashOf, LIFETIME_MS, Tokens } from "./tokens.ts";

/** Holds the longest user name and password. */
const MAX_FORM_BYTES = 4096;
/** How long a call waits for a node that has been away to catch up. */
const CATCH_UP_MS = 2000;
const LOGGED_OUT: ConsoleSession = { release: VERSION };

export class ConsoleLogins {
  readonly #host: EndpointHost;
  readonly #tokens: Tokens;
  readonly #shared: SharedLogins;

  constructor(host: EndpointHost, dataDirectory: string) {
    this.#host = host;
    // By this machine's clock, a boot in 1970 or years ahead would end all logins, also those of wall screens.
    const clock = { wallMs: (): number => Math.floor(host.serving().cluster.time.nowMs) };
    this.#tokens = new Tokens({ clock, random: host.random, logger: host.logger }, dataDirectory);
    this.#shared = new SharedLogins(host, this.#tokens);
  }

  open(): Promise<void> {
    return this.#shared.open();
  }

  close(): void {
    this.#shared.close();
  }

  /** Authenticates a request of the console. It is not audited, because only the form checks a password. */
  async logIn(request: HttpRequest): Promise<LoggedIn<Caller>> {
    const node = this.#host.serving();
    await catchUpAfterAbsence(node, this.#host);
    const found = (await this.#find(request, node)) ?? (await this.#findNew(request, node)) ?? asRoot(request, node);
    if (found === undefined) throw notLoggedIn();
    if (found.hasPassword) return found;
    // This confirms with the other nodes that root still has no password, as for every other client.
    try {
      await node.sessions.logIn({ user: "", password: "", ...originOf(request, "http"), hasDeadline: true });
    } catch (error) {
      throw hasCode(error, "NO_PERMISSION") ? (found.refusal?.() ?? error) : error;
    }
    return found;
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
        logIn: (request) => this.#logOut(request),
        handle: (request) => jsonResponse(LOGGED_OUT, cookieHeader(request, "", 0)),
        errorResponse: (error, status, request) =>
          error.code === "UNAUTHENTICATED"
            ? jsonResponse(LOGGED_OUT, tokensOf(request).length > 0 ? cookieHeader(request, "", 0) : undefined)
            : errorResponse(error, status),
      },
    ];
  }

  /** For the routes that show no data. It waits only before it declares a token invalid. */
  async #logInFromMemory(request: HttpRequest): Promise<LoggedIn<Caller>> {
    const node = this.#host.serving();
    const found = await this.#find(request, node);
    if (found !== undefined) return found;
    if (tokensOf(request).length > 0) return this.logIn(request);
    const root = asRoot(request, node);
    if (root === undefined) throw notLoggedIn();
    return root;
  }

  /** Returns the login of the first token that is valid according to this node's state. */
  async #find(request: HttpRequest, node: ServingNode): Promise<LoggedIn<Caller> | undefined> {
    await this.#tokens.load();
    for (const token of tokensOf(request)) {
      const login = await this.#loginOf(token, node);
      if (login === undefined) continue;
      const credential = node.cluster.metaState.access.credentialOf(login.name);
      return loggedIn(node, { ...login, credential, from: request.from, endpoint: "http" });
    }
    return undefined;
  }

  /** Like `#find`, for a login that another node may just have created. */
  async #findNew(request: HttpRequest, node: ServingNode): Promise<LoggedIn<Caller> | undefined> {
    const { metaState, metaFreshness } = node.cluster;
    if (tokensOf(request).length === 0 || !supports(metaState, "tokens") || !metaFreshness.hearsMajority)
      return undefined;
    const served = await within(node.sessions.catchUpForToken(), this.#host.clock, CATCH_UP_MS, stillBehind);
    const found = await this.#find(request, node);
    if (found === undefined && served !== "leader") throw stillBehind();
    return found;
  }

  async #loginOf(
    token: string,
    node: ServingNode,
  ): Promise<Pick<Principal, "name" | "token" | "hasEnded"> | undefined> {
    const shared = this.#shared.find(node, token);
    if (shared !== undefined) return shared;
    const { access } = node.cluster.metaState;
    const name = await this.#tokens.userOf(token, (user) => access.credentialOf(user));
    if (name === undefined) return undefined;
    const hash = hashOf(token);
    const hasEnded = (): boolean => !this.#tokens.logins.has(hash);
    const parent = this.#tokens.logins.get(hash)?.parent;
    if (parent === undefined) return { name, hasEnded };
    if (!access.tokens.isValid(parent, node.cluster.time.nowMs)) return undefined;
    return { name, token: { hash: parent, name: access.tokens.find(parent)?.name }, hasEnded };
  }

  /** Having a token suffices to end its login, because this node may not know a login of another node yet. */
  async #logOut(request: HttpRequest): Promise<LoggedIn<Caller>> {
    const node = this.#host.serving();
    const found = await this.#find(request, node);
    await this.#revoke(request, node);
    if (found === undefined) throw notLoggedIn();
    return found;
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
    const given = { user: user.trim(), password, ...originOf(request, "http"), hasDeadline: true };
    return loggedIn(node, await node.sessions.logIn(given));
  }

  /** Replaces the browser's login. Root without a password needs no cookie. */
  async #begin(request: HttpRequest, { node, principal }: Caller): Promise<HttpResponse["headers"]> {
    await this.#revoke(request, node);
    const { name, credential, token: parent } = principal;
    if (credential === undefined) return undefined;
    const token =
      (await this.#shared.issue(node, principal)) ?? (await this.#tokens.issue(name, credential, parent?.hash));
    node.sessions.noteLogIn(principal);
    return cookieHeader(request, token, LIFETIME_MS);
  }

  /** Keeps a wall screen logged in. The cookie is set again, because it expires too. */
  async #renew(request: HttpRequest, node: ServingNode): Promise<HttpResponse["headers"]> {
    for (const token of tokensOf(request)) {
      if ((await this.#loginOf(token, node)) === undefined) continue;
      await Promise.all([this.#shared.renew(node, token), this.#tokens.renew(token)]);
      return cookieHeader(request, token, LIFETIME_MS);
    }
    return undefined;
  }

  async #revoke(request: HttpRequest, node: ServingNode): Promise<void> {
    for (const token of tokensOf(request))
      if (!(await this.#tokens.revoke(token))) await this.#shared.revoke(node, token);
  }
}

/** A node that was down or cut off may not know yet that a password has changed or a login has ended. */
export async function catchUpAfterAbsence({ cluster }: ServingNode, { clock }: EndpointHost): Promise<void> {
  const catchUp = cluster.metaFreshness.pending();
  if (catchUp !== undefined) await within(catchUp, clock, CATCH_UP_MS, stillBehind);
}

/** While root has no password, a browser without a login counts as root. */
function asRoot({ from }: HttpRequest, node: ServingNode): LoggedIn<Caller> | undefined {
  const { access } = node.cluster.metaState;
  if (!access.isOpen) return undefined;
  const root = loggedIn(node, { name: ROOT_USER, credential: undefined, from, endpoint: "http" });
  // Users with a password may log in from anywhere, so other machines get the form.
  return { ...root, ...(access.hasUsers && { refusal: notLoggedIn }) };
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
