/* Statements about users, roles, privileges and tokens. Users may view their own account, and manage its credentials. */

import type { AccessStatement } from "@ringtide/sql";
import { type Need, needsToListPrivileges, type StatementOf } from "../access/needs.ts";
import type { AccessChange } from "../access/statements.ts";
import type { StatementResult } from "../requests.ts";
import { type Entries, type Entry, type Execution, fromMeta, numbered, privilege, read, shown } from "./entry.ts";
import { dropUser } from "./ownership.ts";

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

function needsForCredentials({ user }: { readonly user: string | undefined }, caller: string): readonly Need[] {
  return user === undefined || user === caller ? [] : [{ privilege: "MODIFY_PASSWORD" }];
}

export const USER_STATEMENTS = {
  createUser: accessChange(privilege("CREATE_USER")),
  dropUser: { ...accessChange(privilege("DELETE_USER")), execute: numbered(dropUser) },
  setPassword: accessChange<StatementOf<"setPassword">>(needsForCredentials),
  createToken: {
    needs: needsForCredentials,
    effect: "admin",
    audit: "users changed",
    execute: async (statement, { session, access }) => shown(await access.tokens.create(session, statement)),
  },
  dropToken: {
    needs: needsForCredentials,
    effect: "admin",
    audit: "users changed",
    execute: numbered((statement, request, { session, access }) => access.tokens.drop(session, request, statement)),
  },
  showTokens: read<StatementOf<"showTokens">>(needsForCredentials, (statement, execution) =>
    fromMeta(execution, () => execution.access.tokens.show(execution.session, statement)),
  ),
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
