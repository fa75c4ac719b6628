/* InfluxDB's users and grants, in terms of Ringtide's users and privileges. */

import { ROOT_USER } from "@ringtide/cluster";
import {
  checkAccessName,
  checkPassword,
  databaseScope,
  hasCode,
  isPathPrivilege,
  PRIVILEGES,
  type Privilege,
  pathOfScope,
  policyOfPath,
  privilegesNamed,
  RingtideError,
} from "@ringtide/common";
import { noteText } from "@ringtide/query";
import { type Need, needsOf } from "@ringtide/session";
import { columnFromValues, DataType } from "@ringtide/tsfile";
import type { Grant, StatementOf } from "../ast.ts";
import type { StatementContext, Table } from "../context.ts";
import { textTable } from "../show/tables.ts";

const READ = privilegesNamed("READ") ?? [];
const WRITE = privilegesNamed("WRITE") ?? [];
const ON_DATABASE = { READ, WRITE, ALL: [...READ, ...WRITE] } as const;

type Access = StatementContext["caller"]["node"]["cluster"]["metaState"]["access"];

/** Checks the caller's privileges, and only then that `user` exists. Returns the current users and privileges. */
async function accessFor(
  { caller: { principal, node }, text }: StatementContext,
  needs: readonly Need[],
  user?: string,
): Promise<Access> {
  const { coordinator, metaState } = node.cluster;
  await coordinator.catchUpMetaForWrite();
  await node.sessions.require(principal, needs, text);
  if (user !== undefined && !metaState.access.hasUser(user))
    throw new RingtideError("ACCESS_NOT_FOUND", "user not found");
  return metaState.access;
}

function isAdministrator(access: Access, user: string): boolean {
  return PRIVILEGES.every((privilege) => access.may(user, privilege));
}

/** As in InfluxDB, repeating the statement is no error. */
export async function createUser(statement: StatementOf<"createUser">, context: StatementContext): Promise<void> {
  const { user, password, isAdmin } = statement;
  const needed: readonly Privilege[] = isAdmin ? ["CREATE_USER", "GRANT_USER_PRIVILEGE"] : ["CREATE_USER"];
  const access = await accessFor(
    context,
    needed.map((privilege) => ({ privilege })),
  );
  if (user === "") throw new RingtideError("ACCESS_INVALID", "username required");
  checkAccessName("user", user);
  checkPassword(password);
  if (user === ROOT_USER && isAdmin && access.isOpen)
    return setPassword({ ...statement, kind: "setPassword" }, context);
  try {
    await context.perform({ kind: "createUser", user, password });
  } catch (error) {
    if (!hasCode(error, "ACCESS_EXISTS")) throw error;
    if (isAdministrator(access, user) === isAdmin && (await hasPassword(user, password, context))) return;
    throw new RingtideError("ACCESS_EXISTS", "user already exists");
  }
  if (isAdmin) {
    const grant = { kind: "grantPrivileges", grantee: "user", name: user, privileges: PRIVILEGES, paths: [] } as const;
    await context.perform(grant, `GRANT ALL PRIVILEGES TO ${JSON.stringify(user)}`);
  }
  if (access.isOpen) context.note("clients need no password until root has one: run SET PASSWORD FOR root");
}

/** Uses a login, so that guesses are delayed and audited. */
async function hasPassword(
  user: string,
  password: string,
  { caller: { principal, node } }: StatementContext,
): Promise<boolean> {
  try {
    return (
      (await node.sessions.logIn({ user, password, from: principal.from, endpoint: principal.endpoint })).name === user
    );
  } catch (error) {
    if (hasCode(error, "UNAUTHENTICATED")) return false;
    throw error;
  }
}

export async function setPassword(statement: StatementOf<"setPassword">, context: StatementContext): Promise<void> {
  const { kind, user, password } = statement;
  const { isOpen } = await accessFor(context, needsOf(statement, context.caller.principal.name), user);
  checkPassword(password);
  // The audit log would hide everything after PASSWORD, including the user.
  const result = await context.perform(
    { kind, user, password },
    `ALTER USER ${JSON.stringify(user)} SET PASSWORD '***'`,
  );
  if (result.kind === "done") for (const note of result.notes ?? []) context.warn(noteText(note));
  if (isOpen && user === ROOT_USER) context.warn("root now has a password, so all clients must log in");
}

export async function dropUser({ kind, user }: StatementOf<"dropUser">, context: StatementContext): Promise<void> {
  await accessFor(context, [{ privilege: "DELETE_USER" }], user);
  await context.perform({ kind, user });
}

/** As in InfluxDB, GRANT replaces the user's privilege on the database, and repeating a statement is no error. */
export async function changeGrant(
  { kind, user, privilege, database }: Grant,
  context: StatementContext,
): Promise<void> {
  const { cluster } = context.caller.node;
  const access = await accessFor(
    context,
    [{ privilege: kind === "grant" ? "GRANT_USER_PRIVILEGE" : "REVOKE_USER_PRIVILEGE" }],
    user,
  );
  const scope = database === undefined ? "root" : databaseScope(database);
  const held = access.grantsTo("user", user).find(({ path }) => path === scope)?.privileges ?? [];
  if (database !== undefined) {
    // A grant outlives its database, and must remain revocable.
    if (cluster.metaState.policies.find(database) === undefined && (kind === "grant" || held.length === 0))
      throw new RingtideError("STORAGE_GROUP_NOT_FOUND", `database not found: ${database}`);
  }
  const named = database === undefined ? PRIVILEGES : ON_DATABASE[privilege];
  const change = async (
    action: "grantPrivileges" | "revokePrivileges",
    privileges: readonly Privilege[],
  ): Promise<void> => {
    const paths = database === undefined ? [] : [scope];
    try {
      await context.perform({ kind: action, grantee: "user", name: user, privileges, paths, isExact: true });
    } catch (error) {
      if (!hasCode(error, "ACCESS_EXISTS", "ACCESS_NOT_FOUND") || !access.hasUser(user)) throw error;
    }
  };
  if (kind === "revoke") {
    await change("revokePrivileges", named);
    const paths =
      database === undefined
        ? []
        : (cluster.metaState.policies.find(database)?.policies.flatMap((one) => one.paths) ?? []);
    const remains =
      database === undefined
        ? isAdministrator(access, user)
        : !isAdministrator(access, user) &&
          named
            .filter(isPathPrivilege)
            .some((one) => paths.some((path) => access.allowedPaths(user, one, path).length > 0));
    if (remains) context.warn(`user ${user} keeps privileges that were granted in SQL: see LIST PRIVILEGES USER`);
  } else if (user !== ROOT_USER) {
    const replaced = held.filter((one) => !named.includes(one));
    if (replaced.length > 0) await change("revokePrivileges", replaced);
    await change("grantPrivileges", named);
    // Narrowing ALL is deliberate. GRANT READ followed by GRANT WRITE usually means both.
    if (replaced.length > 0 && !named.some((one) => held.includes(one)))
      context.note(
        `${privilege} has replaced the privileges of user ${user} on ${database}: GRANT ALL allows both reading and writing`,
      );
  }
}

/** Omits root until it has a password, because programs create their administrator if they find none. */
export async function* showUsers(_: unknown, context: StatementContext): AsyncGenerator<Table> {
  const access = await accessFor(context, [{ privilege: "LIST_USER" }]);
  const users = access.usersByAge.filter((user) => user !== ROOT_USER || !access.isOpen);
  const areAdministrators = users.map((user) => isAdministrator(access, user));
  const columns = [columnFromValues(DataType.TEXT, users), columnFromValues(DataType.BOOLEAN, areAdministrators)];
  const batches = [{ rows: users.length, times: undefined, columns }];
  yield { name: undefined, columns: ["user", "admin"], types: ["TEXT", "BOOLEAN"], keepsEmpty: true, batches };
}

export async function* showGrants(
  { user }: StatementOf<"showGrants">,
  context: StatementContext,
): AsyncGenerator<Table> {
  const access = await accessFor(
    context,
    user === context.caller.principal.name ? [] : [{ privilege: "LIST_USER" }],
    user,
  );
  const grants = access.grantsTo("user", user);
  const rows = grants
    .filter(({ path }) => pathOfScope(path) !== path)
    .map(({ path, privileges }) => {
      const reads = READ.some((one) => privileges.includes(one));
      const writes = WRITE.some((one) => privileges.includes(one));
      return [policyOfPath(pathOfScope(path)).database, reads && writes ? "ALL PRIVILEGES" : reads ? "READ" : "WRITE"];
    });
  if (!isAdministrator(access, user) && (rows.length < grants.length || access.rolesOf(user).length > 0))
    context.warn(`user ${user} also has privileges that were granted in SQL: see LIST PRIVILEGES USER`);
  yield { ...textTable(undefined, ["database", "privilege"], rows), keepsEmpty: true };
}
