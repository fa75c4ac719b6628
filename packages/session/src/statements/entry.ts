/* The type of a statement's entry, and the functions from which entries are built. */

import type { ClusterApi, Consistency, Written } from "@ringtide/cluster";
import { asRingtideError, type Privilege, type RequestId, RingtideError } from "@ringtide/common";
import { type Note, plainNote, type QueryStatement, type ResultSet } from "@ringtide/query";
import type { Statement } from "@ringtide/sql";
import type { Guard } from "../access/guard.ts";
import type { Need, StatementOf } from "../access/needs.ts";
import type { AccessStatements } from "../access/statements.ts";
import type { Alerts } from "../alerts/alerts.ts";
import type { ContinuousQueries } from "../continuous/continuous-queries.ts";
import { Deleter } from "../deleter.ts";
import { expiredNote } from "../expired-rows.ts";
import type { SelectInto } from "../into/select-into.ts";
import type { ReloadedKey } from "../options.ts";
import type { Queries } from "../queries.ts";
import type { StatementRequest, StatementResult } from "../requests.ts";
import type { SchemaExport } from "../schema-export/schema-export.ts";
import type { Session } from "../session.ts";
import type { StorageGroupStatements } from "../storage-groups.ts";
import type { Subscriptions } from "../subscriptions.ts";
import type { TagChanges } from "../tags/tag-changes.ts";
import type { TemplateChanges } from "../templates/changes.ts";
import type { UndoStatements } from "../undo/undo-statements.ts";
import type { Writes } from "../writes.ts";

export interface Executors {
  readonly cluster: ClusterApi;
  readonly guard: Guard;
  readonly queries: Queries;
  readonly into: SelectInto;
  readonly tags: TagChanges;
  readonly continuous: ContinuousQueries;
  readonly alerts: Alerts;
  readonly subscriptions: Subscriptions;
  readonly writes: Writes;
  readonly undo: UndoStatements;
  readonly storageGroups: StorageGroupStatements;
  readonly templates: TemplateChanges;
  readonly schemaExport: SchemaExport;
  readonly access: AccessStatements;
  readonly defaultConsistency: () => Consistency;
  readonly loadConfiguration: () => readonly ReloadedKey[];
}

/** The context of one statement: its session, request and time, plus the executors. */
export interface Execution extends Executors {
  readonly session: Session;
  readonly request: StatementRequest;
  readonly now: bigint;
}

type Execute<S> = (statement: S, execution: Execution) => StatementResult | Promise<StatementResult>;

/** Declares how one kind of statement is checked and executed. */
export interface Entry<S> {
  /** The privileges that the caller, `user`, must have. */
  readonly needs: (statement: S, user: string) => readonly Need[];
  /**
   * - `read` returns rows and changes nothing, so GET, downloads and dashboards may run it.
   * - `write` can change rows or series, and is refused in read-only mode.
   * - `admin` changes something else, and is allowed in read-only mode.
   */
  readonly effect: "read" | "write" | "admin";
  /** The event that records each execution in the audit log. A missing privilege is audited in any case. */
  readonly audit: "deletes" | "users changed" | "order" | undefined;
  /** Set if the statement does not count against the user's limits. The queries that it runs still do. */
  readonly bypassesLimits?: true;
  /** Set for a write whose `execute` checks the read-only mode itself, after other checks. */
  readonly checksReadOnly?: true;
  readonly execute: Execute<S>;
}

export type Entries = { readonly [Kind in Statement["kind"]]: Entry<StatementOf<Kind>> };

export function read<S>(needs: Entry<S>["needs"], execute: Execute<S>): Entry<S> {
  return { needs, effect: "read", audit: undefined, bypassesLimits: true, execute };
}

export function privilege(name: Privilege): () => readonly Need[] {
  return () => [{ privilege: name }];
}

export function noPrivilege(): readonly Need[] {
  return [];
}

/** Wraps rows about nodes and sessions. They read no replica, so they cannot lag behind a leader. */
export function shown(rows: ResultSet): StatementResult {
  return { kind: "rows", rows, served: () => "" };
}

/** Returns rows from the meta state, read at the request's consistency level. */
export function fromMeta(
  { queries, request }: Execution,
  list: () => ResultSet | Promise<ResultSet>,
): Promise<StatementResult> {
  return queries.withMeta(request, async ({ served, fallback }) => ({
    kind: "rows",
    rows: await list(),
    served,
    fallback,
  }));
}

export function done(affected = 0): StatementResult {
  return { kind: "done", affected, redirect: undefined };
}

export function query(statement: QueryStatement, { session, request, now, queries, guard }: Execution) {
  return queries.run(session, statement, request, now, guard.watch(session.principal, statement));
}

export type Changed = Partial<Written> & { readonly notes?: readonly Note[] };

/** Builds the `execute` of a statement that returns no rows. */
export function command<S>(act: (statement: S, execution: Execution) => Promise<Changed>): Execute<S> {
  return async (statement, execution) => {
    const { session, cluster } = execution;
    const changed = await act(statement, execution);
    const notes = changed.expired && {
      notes: [plainNote(expiredNote(changed.expired, cluster.record.precision, session.zone))],
    };
    return { kind: "done", affected: 0, redirect: undefined, ...notes, ...changed };
  };
}

/** Like `command`, for statements with a request number, which take effect only once when retried. */
export function numbered<S>(
  act: (statement: S, request: RequestId | undefined, execution: Execution) => Promise<Changed>,
): Execute<S> {
  return command((statement, execution) =>
    act(statement, requestOf(execution), execution).finally(() => execution.session.noteChange()),
  );
}

/** Like `numbered`, for statements that UNDO DELETION can undo. */
export function undoable<S>(
  act: (statement: S, deleter: Deleter, execution: Execution) => Promise<Changed>,
): Execute<S> {
  return numbered((statement, clientId, execution) =>
    execution.undo.withRequestId(clientId, async (id) => {
      const { cluster, session, request } = execution;
      const deleter = new Deleter(cluster, {
        request: id,
        mayBeRetried: clientId !== undefined && session.principal.endpoint === "client",
        user: session.principal.name,
        statement: request.sql.trim(),
      });
      try {
        const changed = await act(statement, deleter, execution);
        const onUndo = deleter.notes.map((text): Note => ({ kind: "undo", level: "note", text }));
        return { ...changed, notes: [...(changed.notes ?? []), ...onUndo] };
      } catch (cause) {
        if (deleter.notes.length === 0) throw cause;
        const { code, message, details } = asRingtideError(cause);
        throw new RingtideError(code, [message, ...deleter.notes].join("; "), { details, cause });
      }
    }),
  );
}

export function requestOf({ session, request }: Execution): RequestId | undefined {
  return session.dialect.writes.repeatsRequests ? session.request(request.numbering) : session.nextRequest();
}
