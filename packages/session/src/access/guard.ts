import type { ClusterApi } from "@ringtide/cluster";
import { asRingtideError, ENDPOINTS, RingtideError, saltOf, sleep } from "@ringtide/common";
import type { QueryStatement } from "@ringtide/query";
import { withoutPasswords } from "@ringtide/sql";
import type { Session } from "../session.ts";
import { type Audit, type AuditEvent, eventOf } from "./audit.ts";
import { type Need, needsToQuery } from "./needs.ts";
import type { Principal } from "./principal.ts";
import { noPermission, Rights, type UsersApi } from "./rights.ts";
import { type PerUser, UserLimits } from "./user-limits.ts";
import type { View } from "./view.ts";

/** The pause between attempts to admit a write. */
const PAUSE_MS = 20;

/** The access checks that apply while a query runs. */
export interface QueryWatch {
  /** The series that the query may see. Undefined if nothing needs to be hidden. */
  readonly view: View | undefined;
  /** Throws if the user has lost the access that the query needs. */
  readonly check: () => void;
  readonly end: () => void;
}

interface GuardOptions {
  readonly cluster: UsersApi & { readonly coordinator: Pick<ClusterApi["coordinator"], "writeDeadline"> };
  readonly audit: Audit;
  readonly perUser: PerUser;
}

/** Guards every call of a logged-in user: checks privileges, enforces per-user limits and writes the audit log. */
export class Guard {
  readonly rights: Rights;
  readonly limits: UserLimits;
  readonly #options: GuardOptions;
  readonly #audit: Audit;

  constructor(options: GuardOptions) {
    this.#options = options;
    this.#audit = options.audit;
    this.rights = new Rights(options);
    this.limits = new UserLimits(options.perUser);
  }

  /** Audits a login, except while the cluster requires no passwords, when the user name means nothing. */
  noteLogIn({ name: user, credential, token, from, endpoint }: Principal): void {
    if (credential === undefined) return;
    const named = token?.name !== undefined && { token: token.name };
    this.#audit({ event: "log-in", user, ...named, from, door: ENDPOINTS[endpoint].port });
  }

  note(principal: Principal, event: AuditEvent["event"], what: string, reason?: string): void {
    this.#audit(eventOf(principal, event, what, reason));
  }

  /** Throws UNAUTHENTICATED if the user was dropped, the password has changed or the token has ended since the login. */
  requireCurrent(principal: Principal): void {
    if (this.rights.isCurrent(principal)) return;
    throw new RingtideError("UNAUTHENTICATED", endOfLogIn(principal));
  }

  /**
   * Returns the salt of the password, by which the meta group tells the user from a later one of the same name. A token
   * outlasts the password that its user had at the login.
   */
  saltOf(principal: Principal): string {
    if (principal.token === undefined) return saltOf(principal.credential ?? "");
    this.requireCurrent(principal);
    return saltOf(this.#options.cluster.metaState.access.credentialOf(principal.name) ?? "");
  }

  /** Throws NO_PERMISSION if the user lacks one of the privileges. `what` describes the call in the audit log. */
  async require(principal: Principal, needs: readonly Need[], what: string): Promise<void> {
    await this.rights.require(principal, () => this.rights.missing(principal.name, needs), what);
  }

  /** Like `require`, for a statement. Returns undefined if this node already knows that the user may run it. */
  requireFor({ principal, dialect }: Session, needs: readonly Need[], sql: string): Promise<void> | undefined {
    if (this.rights.missing(principal.name, needs) === undefined) return undefined;
    return this.require(principal, needs, withoutPasswords(sql, dialect.syntax));
  }

  /** Returns the series that a statement with these needs may show to the user, or undefined if nothing is hidden. */
  viewOf({ name }: Principal, needs: readonly Need[]): View | undefined {
    return this.rights.viewOf(name, needs);
  }

  watch(principal: Principal, statement: QueryStatement): QueryWatch {
    return this.watchReads(principal, needsToQuery(statement));
  }

  watchReads(principal: Principal, needs: readonly Need[]): QueryWatch {
    const { access } = this.#options.cluster.metaState;
    let checked = access.changes;
    const mayEndByItself = principal.token !== undefined || principal.hasEnded !== undefined;
    const view = this.rights.viewOf(principal.name, needs);
    // A running query must keep the privilege on everything that it reads.
    const read = (view?.paths ?? needs.map(({ path = "root" }) => path)).map(
      (path): Need => ({ privilege: "READ_TIMESERIES", path }),
    );
    return {
      view,
      end: this.limits.begin(principal.name, 0),
      check: () => {
        const hasChanged = access.changes !== checked;
        if ((hasChanged || mayEndByItself) && !this.rights.isCurrent(principal))
          throw new RingtideError(
            "UNAUTHENTICATED",
            "the user of this query was dropped or has a new password, or the login has ended",
          );
        if (!hasChanged) return;
        const need = this.rights.missing(principal.name, read);
        if (need !== undefined) throw noPermission(principal.name, need);
        checked = access.changes;
      },
    };
  }

  /** Runs a write, and counts it against the user's limits meanwhile. With `waits`, it waits for room. */
  async limited<T>(session: Session, bytes: number, act: () => Promise<T>, waits = false): Promise<T> {
    const end = await this.#begin(session, bytes, waits);
    try {
      return await act();
    } finally {
      end();
    }
  }

  /** IoTDB clients do not retry when their user is over a limit, so their writes wait here instead. */
  async #begin({ principal, dialect }: Session, bytes: number, waits: boolean): Promise<() => void> {
    const deadline = this.#options.cluster.coordinator.writeDeadline();
    for (;;) {
      try {
        return this.limits.begin(principal.name, bytes);
      } catch (error) {
        if ((dialect.writes.repeatsRequests && !waits) || deadline.leftMs <= PAUSE_MS) throw error;
        await sleep(deadline.clock, PAUSE_MS);
      }
    }
  }

  /** Runs `act`, and audits the action and its outcome. */
  async recorded<T>(principal: Principal, event: AuditEvent["event"], what: string, act: () => Promise<T>): Promise<T> {
    try {
      const result = await act();
      this.#audit(eventOf(principal, event, what));
      return result;
    } catch (error) {
      this.#audit(eventOf(principal, event, what, asRingtideError(error).message));
      throw error;
    }
  }
}

function endOfLogIn({ name, token }: Principal): string {
  if (token === undefined) return "the user was dropped or has a new password: log in again";
  if (token.name === undefined) return "this login of the console has ended: log in again";
  return `the token ${token.name} of user ${name} was dropped or has expired: use another one`;
}
