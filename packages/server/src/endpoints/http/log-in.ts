import { type EndpointName, hasCode, hostOfPeer, RingtideError } from "@ringtide/common";
import { credentialsOf, type HttpRequest, type LoggedIn } from "@ringtide/http";
import type { Caller, EndpointHost, Principal } from "@ringtide/session";
import { originOf } from "../../client-origin.ts";

/** Every request logs in, so a user's logins from one host are audited only once in this period. */
const AUDIT_PERIOD_MS = 3_600_000;
/** The limit on remembered pairs of user and host. Reaching it starts a new period. */
const MAX_AUDITED = 100_000;

/** Authenticates the requests of one HTTP port. */
export class HttpLogIns {
  readonly #host: EndpointHost;
  readonly #endpoint: EndpointName;
  readonly #audited = new Set<string>();
  #periodEndMs = Number.NEGATIVE_INFINITY;

  constructor(host: EndpointHost, endpoint: EndpointName) {
    this.#host = host;
    this.#endpoint = endpoint;
  }

  async logIn(request: HttpRequest, hasDeadline: boolean): Promise<LoggedIn<Caller>> {
    const { clock } = this.#host;
    const sinceMs = clock.monotonicMs();
    const node = this.#host.serving();
    const { user, password, isUnreadable } = credentialsOf(request);
    try {
      const principal = await node.sessions.logIn({
        user,
        password,
        ...originOf(request, this.#endpoint),
        hasDeadline,
      });
      const hasPassword = principal.credential !== undefined;
      if (hasPassword && this.#isDueForAudit(principal)) node.sessions.noteLogIn(principal);
      return { caller: { node, principal, logInMs: clock.monotonicMs() - sinceMs }, hasPassword };
    } catch (error) {
      if (!isUnreadable || !hasCode(error, "UNAUTHENTICATED")) throw error;
      throw new RingtideError(
        "UNAUTHENTICATED",
        "the Authorization header names no user: send a token from CREATE TOKEN, use basic authentication, or USER:PASSWORD as the token",
      );
    }
  }

  #isDueForAudit({ name, token, from }: Principal): boolean {
    const nowMs = this.#host.clock.monotonicMs();
    if (nowMs >= this.#periodEndMs || this.#audited.size >= MAX_AUDITED) {
      this.#audited.clear();
      this.#periodEndMs = nowMs + AUDIT_PERIOD_MS;
    }
    const key = `${hostOfPeer(from)} ${token?.hash ?? ""} ${name}`;
    if (this.#audited.has(key)) return false;
    this.#audited.add(key);
    return true;
  }
}
