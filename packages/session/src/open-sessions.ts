import { type Clock, FIRST_RESERVED_SESSION, RingtideError, UserShares } from "@ringtide/common";
import type { Rights } from "./access/rights.ts";
import type { UserLimits } from "./access/user-limits.ts";
import { type OpenRequest, Session } from "./session.ts";

interface OpenSessionsOptions {
  readonly clock: Clock;
  readonly defaultZone: string;
  readonly maxSessions: number;
  readonly sessionTimeoutMs: number;
  readonly rights: Rights;
  readonly limits: UserLimits;
}

/** The client sessions that are open on this node. */
export class OpenSessions {
  readonly #options: OpenSessionsOptions;
  readonly #sessions = new Map<number, Session>();
  readonly #counts = new UserShares();

  constructor(options: OpenSessionsOptions) {
    this.#options = options;
  }

  get count(): number {
    return this.#sessions.size;
  }

  /** Opens a session, or returns the existing one if the same user already has that id open here. */
  open(request: OpenRequest): Session {
    const { clock, defaultZone, maxSessions, limits, rights } = this.#options;
    const { session: id, principal, holder } = request;
    if (!Number.isSafeInteger(id) || id < 1 || id >= FIRST_RESERVED_SESSION)
      throw new RingtideError("SEQUENCE_INVALID", `${id} is not a valid session id`);
    const known = this.#sessions.get(id);
    if (known !== undefined) {
      if (known.principal.name !== principal.name)
        throw new RingtideError("UNAUTHENTICATED", `session ${id} belongs to another user`);
      // Otherwise a token would share the rights of a password, or outlast its end in the session of another token.
      if (known.principal.token?.hash !== principal.token?.hash && rights.isCurrent(known.principal))
        throw new RingtideError("UNAUTHENTICATED", `session ${id} belongs to another login of this user`);
      if ((known.holder === undefined) !== (holder === undefined))
        throw new RingtideError("UNAUTHENTICATED", `session ${id} belongs to a client of another port`);
      known.principal = principal;
      known.holder = holder;
      return known;
    }
    if (this.#counts.exceeds(principal.name, 1, maxSessions))
      throw new RingtideError(
        "TOO_MANY_CONNECTIONS",
        `${this.#sessions.size} sessions are open on this node, ${this.#counts.of(principal.name)} of them for user ${principal.name}`,
      );
    // A listener may reopen a session for a client that logged in long ago.
    if (!rights.isCurrent(principal)) throw outdated();
    const zone = request.zone === "" ? defaultZone : request.zone;
    const session = new Session({ ...request, zone }, clock.monotonicMs());
    limits.openSession(principal.name);
    this.#sessions.set(id, session);
    this.#counts.add(principal.name, 1);
    return session;
  }

  has(id: number): boolean {
    return this.#sessions.has(id);
  }

  /** Throws SESSION_UNKNOWN if the session is not open here, or if its user must log in again. */
  require(id: number, holder?: string): Session {
    const session = this.#find(id, holder);
    if (!this.#options.rights.isCurrent(session.principal)) {
      this.#remove(session);
      throw outdated();
    }
    session.lastUsedMs = this.#options.clock.monotonicMs();
    return session;
  }

  /** Another client's session gets the same error as none, which also makes a client log in from its new address. */
  #find(id: number, holder: string | undefined): Session {
    const session = this.#sessions.get(id);
    if (session === undefined || session.holder !== holder)
      throw new RingtideError("SESSION_UNKNOWN", `session ${id} is not open on this node`);
    return session;
  }

  /** Works even if the user would have to log in again. Throws SESSION_UNKNOWN if the session is not open here. */
  close(id: number, holder?: string): void {
    this.#remove(this.#find(id, holder));
  }

  #remove(session: Session): void {
    session.cancelAll();
    if (!this.#sessions.delete(session.id)) return;
    this.#options.limits.closeSession(session.principal.name);
    this.#counts.add(session.principal.name, -1);
  }

  closeIdle(): void {
    const { clock, sessionTimeoutMs, rights } = this.#options;
    const oldest = clock.monotonicMs() - sessionTimeoutMs;
    for (const session of this.#sessions.values()) {
      const { running, lastUsedMs, principal } = session;
      // The sessions of a token that has ended must not use up the limit of the token that replaces it.
      const hasEnded = principal.token !== undefined && !rights.isCurrent(principal);
      if (running === 0 && (lastUsedMs < oldest || hasEnded)) this.#remove(session);
    }
  }

  closeAll(): void {
    for (const session of this.#sessions.values()) this.#remove(session);
  }
}

function outdated(): RingtideError {
  return new RingtideError(
    "SESSION_UNKNOWN",
    "the user of this session was dropped or has a new password, or its token has ended: log in again",
  );
}
