/* Statements about users, roles and privileges. Users may view their own account and change its password. */

import type { AccessStatement } from "@ringtide/sql";
import { needsToListPrivileges, type StatementOf } from "../access/needs.ts";
import type { AccessChange } from "../access/statements.ts";
import type { StatementResult } from "../requests.ts";
import { type Entries, type Entry, type Execution, fromMeta, numbered, privilege, read } from "./entry.ts";

function accessChange<S extends AccessChange>(needs: Entry<S>["needs"]): Entry<S> {
  return {
    needs,
    effect: "admin",
    audit: "users changed",
    execute: numbered((statement, request, { session, access }) => access.change(session, request, statement)),
  };
}

function list(
  statement: Extract<AccessStatement, { kind: "listUsers" | "listRoles" | "listPrivileges" }>,
  execution: Execution,
): Promise<StatementResult> {
  return fromMeta(execution, () => execution.access.list(statement, execution.session.dialect.lists));
}

export const USER_STATEMENTS = {
  createUser: accessChange(privilege("CREATE_USER")),
  dropUser: accessChange(privilege("DELETE_USER")),
  setPassword: accessChange((statement, user) => (statement.user === user ? [] : [{ privilege: "MODIFY_PASSWORD" }])),
  createRole: accessChange(privilege("CREATE_ROLE")),
  dropRole: accessChange(privilege("DELETE_ROLE")),
  grantPrivileges: accessChange(({ grantee }) => [
    { privilege: grantee === "user" ? "GRANT_USER_PRIVILEGE" : "GRANT_ROLE_PRIVILEGE" },
  ]),
  revokePrivileges: accessChange(({ grantee }) => [
    { privilege: grantee === "user" ? "REVOKE_USER_PRIVILEGE" : "REVOKE_ROLE_PRIVILEGE" },
  ]),
  grantRole: accessChange(privilege("GRANT_USER_ROLE")),
  revokeRole: accessChange(privilege("REVOKE_USER_ROLE")),
  listUsers: read(privilege("LIST_USER"), list),
  listRoles: read<StatementOf<"listRoles">>(
    (statement, user) => (statement.user === user ? [] : [{ privilege: "LIST_ROLE" }]),
    list,
  ),
  listPrivileges: read(needsToListPrivileges, list),
} satisfies Partial<Entries>;
