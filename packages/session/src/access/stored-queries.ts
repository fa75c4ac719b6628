import { type ClusterApi, type ContinuousDefinition, type ContinuousQuery, isInherited } from "@ringtide/cluster";
import { type RequestId, RingtideError } from "@ringtide/common";
import type { Session } from "../session.ts";
import type { Guard } from "./guard.ts";
import { type Need, on } from "./needs.ts";

type Owned = Pick<ContinuousQuery, "order" | "isOrphan">;

/** What the runs of a query or rule need from its owner. */
export interface QueryUsage {
  readonly needs: readonly Need[];
  /** The patterns that runs may read and write. With wildcards, the owner's privileges decide which series they cover. */
  readonly reads: readonly string[];
  readonly writes: readonly string[];
}

/** What differs between alert rules and continuous queries. */
interface StoredKind<Query> {
  readonly noun: "alert" | "continuous query";
  readonly plural: string;
  readonly notFound: "ALERT_NOT_FOUND" | "CONTINUOUS_QUERY_NOT_FOUND";
  readonly list: () => readonly Query[];
  /** Returns the patterns that a query reads or writes, or undefined if this node cannot parse it. */
  readonly pathsOf: (order: ContinuousDefinition) => readonly string[] | undefined;
}

type DropCommand =
  | { readonly kind: "dropAlert"; readonly name: string; readonly at: string }
  | { readonly kind: "dropContinuousQuery"; readonly name: string };

const MANAGE: Need = { privilege: "DROP_CONTINUOUS_QUERY" };
/** Has no path, because the error must not reveal those of the query. */
const READ: Need = { privilege: "READ_TIMESERIES" };

/**
 * Decides who may see and manage an alert rule or a continuous query: its owner, and users who have
 * DROP_CONTINUOUS_QUERY and may read all of its paths.
 */
export class StoredQueryAccess<Query extends ContinuousQuery> {
  readonly #cluster: ClusterApi;
  readonly #guard: Guard;
  readonly #kind: StoredKind<Query>;

  constructor(cluster: ClusterApi, guard: Guard, kind: StoredKind<Query>) {
    this.#cluster = cluster;
    this.#guard = guard;
    this.#kind = kind;
  }

  /** Checks no privilege. */
  find(name: string): Query | undefined {
    return this.#kind.list().find(({ order, alert }) => order.name === name && alert?.droppedAt === undefined);
  }

  /** True if the query is listed for the user. MONITOR suffices, so that monitoring notices every query that fails. */
  maySee(session: Session, query: Owned): boolean {
    return this.#has(session, [{ privilege: "MONITOR" }]) || this.#missingToManage(session, query) === undefined;
  }

  /** The statement and the errors of a listed rule name its paths. */
  maySeeDefinition(session: Pick<Session, "principal">, query: Owned): boolean {
    return isOwner(session, query) || this.mayRead(session, query);
  }

  /** Instances reveal devices and their values, so they need this in addition to `maySee`, even for the owner. */
  mayRead(session: Pick<Session, "principal">, { order }: Owned): boolean {
    // The first check saves parsing the query.
    if (this.#has(session, [READ])) return true;
    return this.#has(session, on("READ_TIMESERIES", this.#kind.pathsOf(order) ?? ["root"]));
  }

  /**
   * Returns `mayRead` for an instance or pause by its start and its own paths. An inherited one may be about the paths of a
   * former ON, and its own may be in a retention policy that the rule no longer follows.
   */
  instanceFilter(session: Session, query: Owned): (start: string, paths: readonly string[]) => boolean {
    if (!this.mayRead(session, query)) return () => false;
    const { formerPaths = [] } = query.order;
    const mayReadFormer = this.#has(session, on("READ_TIMESERIES", formerPaths));
    const isReadable = (path: string): boolean =>
      !path.startsWith("root.") || this.#has(session, on("READ_TIMESERIES", [path]));
    return (start, paths) => (mayReadFormer || !isInherited(query.order, start)) && paths.every(isReadable);
  }

  /** Returns a note with the number of queries that the user may not see, if there are any. */
  notesOnHidden(session: Session): readonly string[] {
    const { noun, plural, list } = this.#kind;
    const { length } = list().filter((query) => query.alert?.droppedAt === undefined && !this.maySee(session, query));
    if (length === 0) return [];
    const subject = length === 1 ? `1 ${noun} of another user is` : `${length} ${plural} of other users are`;
    return [`${subject} hidden, because you lack DROP_CONTINUOUS_QUERY, or READ_TIMESERIES on the paths`];
  }

  /**
   * Returns the current query of that name, or throws NO_PERMISSION. Only a user with DROP_CONTINUOUS_QUERY gets
   * undefined for an unknown name. `sql` is for the audit log.
   */
  async requireManage(session: Session, name: string, sql: string): Promise<Query | undefined> {
    await this.#cluster.coordinator.catchUpMetaForWrite();
    const query = this.find(name);
    const need = this.#missingToManage(session, query);
    if (need !== undefined) throw this.#refusal(session, name, need, sql);
    return query;
  }

  /** Returns the current query of that name, if the user may see it and read its data. */
  async requireReadable(session: Session, name: string, sql: string): Promise<Query> {
    await this.#cluster.coordinator.catchUpMetaForWrite();
    const query = this.find(name);
    if (query === undefined || !this.maySee(session, query)) throw this.#notFound(name);
    if (!this.mayRead(session, query)) throw this.#refusal(session, name, READ, sql);
    return query;
  }

  /** Commits the command if the user may manage its query. Returns the number of dropped queries. */
  async drop(session: Session, id: RequestId | undefined, command: DropCommand, sql: string): Promise<number> {
    const { coordinator } = this.#cluster;
    if (this.#has(session, [MANAGE, READ])) return (await coordinator.writeMeta(id, command)).affected;
    await coordinator.catchUpMetaForWrite();
    const query = this.find(command.name);
    const need = this.#missingToManage(session, query);
    if (query !== undefined && need === undefined) {
      // Another user's query may take the name before the command is applied.
      return (await coordinator.writeMeta(id, { ...command, created: query.order.created })).affected;
    }
    if (id?.retry === true) {
      // The first try may have dropped the query. A command without effect gets that outcome from the request table.
      const { affected } = await coordinator.writeMeta(id, { kind: "noteContinuousProgress", notes: [] });
      if (affected > 0) return affected;
    }
    throw need === undefined ? this.#notFound(command.name) : this.#refusal(session, command.name, need, sql);
  }

  #missingToManage(session: Session, query: Owned | undefined): Need | undefined {
    if (query !== undefined && isOwner(session, query)) return undefined;
    if (!this.#has(session, [MANAGE])) return MANAGE;
    return query === undefined || this.mayRead(session, query) ? undefined : READ;
  }

  #has({ principal }: Pick<Session, "principal">, needs: readonly Need[]): boolean {
    return this.#guard.rights.missing(principal.name, needs) === undefined;
  }

  #refusal({ principal }: Session, name: string, need: Need, sql: string): RingtideError {
    const { noun } = this.#kind;
    const { privilege } = need;
    const detail = need === READ ? ` on all paths of ${noun} ${name}` : `, because the user owns no ${noun} ${name}`;
    const message = `user ${principal.name} needs the privilege ${privilege}${detail}`;
    this.#guard.note(principal, "refused", sql, message);
    return new RingtideError("NO_PERMISSION", message, { details: { privilege } });
  }

  /** The IoTDB port matches this message, which equals that of the meta group. */
  #notFound(name: string): RingtideError {
    return new RingtideError(this.#kind.notFound, `there is no ${this.#kind.noun} ${name}`);
  }
}

export function isOwner({ principal }: Pick<Session, "principal">, { order, isOrphan }: Owned): boolean {
  return order.user === principal.name && isOrphan !== true;
}
