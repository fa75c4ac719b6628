/* Statements about continuous queries and alert rules. */

import { fixTime } from "@ringtide/sql";
import { needsToCopy, on, type StatementOf, textsOf } from "../access/needs.ts";
import { type Entries, type Entry, fromMeta, noPrivilege, numbered, privilege, read, shown } from "./entry.ts";
import { reassignOwned } from "./ownership.ts";

const CHANGE_PAUSE: Entry<StatementOf<"pauseAlert" | "resumeAlert">> = {
  needs: noPrivilege,
  effect: "admin",
  audit: "order",
  execute: numbered((statement, id, { session, request, alerts }) =>
    alerts.changePause(session, id, statement, request),
  ),
};

/** Access to an existing query or rule depends on its owner and paths; see `StoredQueryAccess`. */
export const STORED_QUERY_STATEMENTS = {
  createContinuousQuery: {
    needs: ({ body }) => [{ privilege: "CREATE_CONTINUOUS_QUERY" }, ...needsToCopy(body)],
    effect: "write",
    audit: undefined,
    execute: numbered((statement, id, { session, request, continuous }) =>
      continuous.create(session, id, statement, request),
    ),
  },
  dropContinuousQuery: {
    needs: noPrivilege,
    effect: "write",
    audit: undefined,
    execute: numbered(async ({ name }, id, { session, request, continuous }) => ({
      affected: await continuous.drop(session, id, name, request.sql),
    })),
  },
  refreshContinuousQuery: {
    needs: noPrivilege,
    effect: "write",
    audit: "order",
    execute: numbered(({ name, from, to }, id, { session, request, continuous, now }) =>
      continuous.refresh(session, id, { name, from: fixTime(from, now), to: fixTime(to, now) }, request.sql),
    ),
  },
  alterContinuousQuery: {
    needs: noPrivilege,
    effect: "write",
    audit: "order",
    execute: numbered(async ({ name, repairs }, id, { session, request, continuous }) => ({
      affected: await continuous.alter(session, id, name, repairs, request.sql),
    })),
  },
  showContinuousQueries: read(noPrivilege, (_, execution) =>
    fromMeta(execution, () => execution.continuous.show(execution.session)),
  ),

  reassignOwned: {
    // The queries will run with the privileges of the new owner. A user who can grant privileges can obtain those anyway.
    needs: privilege("GRANT_USER_PRIVILEGE"),
    effect: "admin",
    audit: "users changed",
    execute: numbered(reassignOwned),
  },

  createAlert: {
    // With only a part of its pattern, a rule would take hidden devices for removed ones.
    needs: ({ paths }) => [{ privilege: "CREATE_CONTINUOUS_QUERY" }, ...on("READ_TIMESERIES", textsOf(paths))],
    effect: "admin",
    audit: "order",
    execute: numbered((statement, id, { session, request, alerts }) => alerts.create(session, id, statement, request)),
  },
  dropAlert: {
    needs: noPrivilege,
    effect: "admin",
    audit: "order",
    execute: numbered(async ({ name }, id, { session, request, alerts }) => ({
      affected: await alerts.drop(session, id, name, request.sql),
    })),
  },
  pauseAlert: CHANGE_PAUSE,
  resumeAlert: CHANGE_PAUSE,
  testAlert: {
    needs: privilege("CREATE_CONTINUOUS_QUERY"),
    effect: "admin",
    audit: "order",
    execute: async ({ name }, { session, request, alerts }) => shown(await alerts.test(session, name, request)),
  },
  showAlerts: read(noPrivilege, (_, execution) => fromMeta(execution, () => execution.alerts.show(execution.session))),
  showAlertHistory: read(noPrivilege, (statement, execution) =>
    fromMeta(execution, () => execution.alerts.showHistory(execution.session, statement)),
  ),
  showFiringAlerts: read(noPrivilege, (_, execution) =>
    fromMeta(execution, () => execution.alerts.showFiring(execution.session)),
  ),
  showPendingAlerts: read(noPrivilege, (_, execution) =>
    fromMeta(execution, () => execution.alerts.showPending(execution.session)),
  ),
} satisfies Partial<Entries>;
