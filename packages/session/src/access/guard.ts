import type { ClusterFront } from "@ringtide/cluster";
import { asRingtideError, DOORS, RingtideError, requireKnownNames, sleep } from "@ringtide/common";
import { type Statement, withoutPasswords } from "@ringtide/sql";
import type { Session } from "../session.ts";
import { type Audit, type AuditEvent, eventOf } from "./audit.ts";
import { type Need, needsOf } from "./needs.ts";
import type { Principal } from "./principal.ts";
import { noPermission, Rights, type UsersFront } from "./rights.ts";
import { type PerUser, UserLimits } from "./user-limits.ts";
import type { View } from "./view.ts";

/** Statements that the audit names when they are allowed, too. */
const AUDITED: Partial<Record<Statement["kind"], "deletes" | "users changed" | "order">> = {
  deleteData: "deletes",
  deleteTimeseries: "deletes",
  deactivateTemplate: "deletes",
  deleteStorageGroup: "deletes",
  setTtl: "deletes",
  alterStorageGroup: "deletes",
  setMode: "order",
  exportSchema: "order",
  createUser: "users changed",
  setPassword: "users changed",
  dropUser: "users changed",
  createRole: "users changed",
  dropRole: "users changed",
  grantPrivileges: "users changed",
  revokePrivileges: "users changed",
  grantRole: "users changed",
  revokeRole: "users changed",
};

/** Between two attempts to begin a write. */
const PAUSE_MS = 20;

/** What holds for a query as long as it runs. */
export interface QueryWatch {
  /** What the query may see. Undefined: all that it reads. */
  readonly view: View | undefined;
  /** Throws when the user may not go on, because something was taken from him. */
  readonly check: () => void;
  readonly end: () => void;
}

interface GuardOptions {
  readonly cluster: UsersFront & { readonly coordinator: Pick<ClusterFront["coordinator"], "writeDeadline"> };
  readonly audit: Audit;
  readonly perUser: PerUser;
}

/** Stands before all calls of logged-in users: what they may do, how much at once, and what is kept of it. */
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

  /** Has the audit name who opened a session. While the cluster asks for no password, that says nothing. */
  noteLogIn({ name: user, credential, from, door }: Principal): void {
    if (credential !== undefined) this.#audit({ event: "log-in", user, from, door: DOORS[door].port });
  }

  /** Has the audit say what was done. */
  note(principal: Principal, event: AuditEvent["event"], what: string): void {
    this.#audit(eventOf(principal, event, what));
  }

  /** UNAUTHENTICATED when the user was dropped or has another password since he logged in. */
  requireCurrent(principal: Principal): void {
    if (!this.rights.isCurrent(principal))
      throw new RingtideError("UNAUTHENTICATED", "the user was dropped or has a new password: log in again");
  }

  /** NO_PERMISSION when the user lacks one of the privileges. `what` is for the audit. */
  async require(principal: Principal, needs: readonly Need[], what: string): Promise<void> {
    await this.rights.require(principal, () => this.rights.missing(principal.name, needs), what);
  }

  async requireFor({ principal, dialect }: Session, statement: Statement, sql: string): Promise<void> {
    const needs = needsOf(statement, principal.name);
    const { clusterVersion } = this.#options.cluster.metaState;
    requireKnownNames(clusterVersion, () => needs.flatMap(({ path = [] }) => path));
    if (this.rights.missing(principal.name, needs) === undefined) return;
    await this.require(principal, needs, withoutPasswords(sql, dialect.syntax));
  }

  /** What the statement may show to the user. Undefined: all that there is. */
  viewOf({ name }: Principal, statement: Statement): View | undefined {
    return this.rights.viewOf(name, needsOf(statement, name));
  }

  watch(principal: Principal, statement: Statement): QueryWatch {
    const { access } = this.#options.cluster.metaState;
    let checked = access.changes;
    const needs = needsOf(statement, principal.name);
    const view = this.rights.viewOf(principal.name, needs);
    // While it runs, the query needs all that it reads.
    const read = (view?.paths ?? needs.map(({ path = "root" }) => path)).map(
      (path): Need => ({ privilege: "READ_TIMESERIES", path }),
    );
    return {
      view,
      end: this.limits.begin(principal.name, 0),
      check: () => {
        if (access.changes === checked) return;
        if (!this.rights.isCurrent(principal))
          throw new RingtideError("UNAUTHENTICATED", "the user of this query was dropped or has a new password");
        const need = this.rights.missing(principal.name, read);
        if (need !== undefined) throw noPermission(principal.name, need);
        checked = access.changes;
      },
    };
  }

  /** Counts a write as long as it runs. */
  async limited<T>(session: Session, bytes: number, act: () => Promise<T>): Promise<T> {
    const end = await this.#begin(session, bytes);
    try {
      return await act();
    } finally {
      end();
    }
  }

  /** Clients of IoTDB do not come back when their user has too much under way, so they wait. */
  async #begin({ principal, dialect }: Session, bytes: number): Promise<() => void> {
    const deadline = this.#options.cluster.coordinator.writeDeadline();
    for (;;) {
      try {
        return this.limits.begin(principal.name, bytes);
      } catch (error) {
        if (dialect.writes.repeatsRequests || deadline.leftMs <= PAUSE_MS) throw error;
        await sleep(deadline.clock, PAUSE_MS);
      }
    }
  }

  /** Has the audit name the statement, if it is one of those. */
  audited<T>({ principal, dialect }: Session, { kind }: Statement, sql: string, act: () => Promise<T>): Promise<T> {
    const event = AUDITED[kind];
    return event === undefined ? act() : this.recorded(principal, event, withoutPasswords(sql, dialect.syntax), act);
  }

  /** Has the audit say what was done, and how it ended. */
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
