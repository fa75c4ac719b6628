import { type Access, type AccessCommand, type GrantedPath, type PrivilegeChange, ROOT_USER } from "@ringtide/cluster";
import {
  checkRootPassword,
  hasCode,
  isPathPrivilege,
  laterNamesOf,
  PRIVILEGES,
  type RequestId,
  RingtideError,
} from "@ringtide/common";
import { type Note, plainNote, type ResultSet, warningNote } from "@ringtide/query";
import type { AccessStatement, Grantee } from "@ringtide/sql";
import { DataType } from "@ringtide/tsfile";
import type { ListStyle } from "../dialects/dialect.ts";
import type { Session } from "../session.ts";
import { showRows } from "../show-rows.ts";
import type { Principal } from "./principal.ts";
import { leftAfterRevoke, overlaps, pathsToRevoke } from "./revoking.ts";
import { requirePasswordLogIn, TokenStatements, type TokenStatementsOptions } from "./token-statements.ts";

type Listing = Extract<AccessStatement, { readonly kind: "listUsers" | "listRoles" | "listPrivileges" }>;
export type AccessChange = Exclude<AccessStatement, Listing>;

interface ChangedAccess {
  readonly affected: number;
  readonly notes: readonly Note[];
}

/** Executes the statements about users, roles and privileges. */
export class AccessStatements {
  readonly tokens: TokenStatements;
  readonly #options: TokenStatementsOptions;

  constructor(options: TokenStatementsOptions) {
    this.#options = options;
    this.tokens = new TokenStatements(options);
  }

  /** Users who change their own password stay logged in to this session. */
  async change(session: Session, request: RequestId | undefined, statement: AccessChange): Promise<ChangedAccess> {
    const { coordinator } = this.#options.cluster;
    const { principal } = session;
    if (statement.kind === "setPassword") requirePasswordLogIn(principal, "change passwords");
    refuseForRoot(principal, statement);
    const command = await this.#commandOf(statement);
    if (command.kind === "revokePrivileges" && !("isExact" in statement))
      return this.#revoke(request, command, principal);
    const { affected } = await coordinator.writeMeta(request, command);
    if (command.kind === "setCredential" && command.user === principal.name)
      session.principal = { ...principal, credential: command.credential };
    if (command.kind === "setCredential")
      return { affected, notes: this.tokens.notesOnNewPassword(command.user).map(plainNote) };
    return { affected, notes: command.kind === "grantPrivileges" ? notesOnIgnoredPaths(command) : [] };
  }

  async #revoke(request: RequestId | undefined, change: PrivilegeChange, { name }: Principal): Promise<ChangedAccess> {
    const { metaState, coordinator } = this.#options.cluster;
    const { access } = metaState;
    await coordinator.catchUpMetaForWrite();
    try {
      const paths = pathsToRevoke(access, change);
      const { affected } = await coordinator.writeMeta(request, { ...change, kind: "revokePrivileges", paths });
      await coordinator.catchUpMetaForWrite();
      const left = leftAfterRevoke(access, change, name);
      return { affected, notes: left === undefined ? [] : [plainNote(left)] };
    } catch (error) {
      const left = leftAfterRevoke(access, change, name);
      if (left === undefined || !hasCode(error, "ACCESS_NOT_FOUND")) throw error;
      throw new RingtideError("ACCESS_NOT_FOUND", `${left}: revoke it there`);
    }
  }

  async #commandOf(statement: AccessChange): Promise<AccessCommand> {
    const { passwords } = this.#options;
    switch (statement.kind) {
      case "createUser":
      case "setPassword": {
        const credential = await passwords.credentialOf(statement.password);
        const kind = statement.kind === "createUser" ? "createUser" : "setCredential";
        return { kind, user: statement.user, credential };
      }
      case "grantPrivileges":
      case "revokePrivileges":
        return { ...statement, ...meantBy(statement) };
      default:
        return statement;
    }
  }

  /** Returns a listing with the columns of the client's release. */
  list(statement: Listing, { isLater }: ListStyle): ResultSet {
    const { access } = this.#options.cluster.metaState;
    switch (statement.kind) {
      case "listUsers": {
        const { role } = statement;
        if (role !== undefined) requireKnown(access, "role", role);
        const users = access.users.filter((user) => role === undefined || access.rolesOf(user).includes(role));
        return showRows([isLater ? "User" : "user", DataType.TEXT, users]);
      }
      case "listRoles": {
        const { user } = statement;
        if (user !== undefined) requireKnown(access, "user", user);
        const roles = user === undefined ? access.roles : access.rolesOf(user);
        return showRows([isLater ? "Role" : "role", DataType.TEXT, roles]);
      }
      case "listPrivileges":
        return isLater
          ? onePrivilegeARow(grantsOf(access, statement))
          : onePathARow(grantsOf(access, statement), statement.grantee);
    }
  }
}

/** No path means root. ALL means every privilege; on a path, only the path privileges. */
function meantBy({ privileges, paths }: Pick<PrivilegeChange, "privileges" | "paths">) {
  const isAll = privileges.length === PRIVILEGES.length;
  if (paths.length === 0) return { privileges, paths: ["root"] };
  return { privileges: isAll ? privileges.filter(isPathPrivilege) : privileges, paths };
}

/** IoTDB scripts grant cluster-wide privileges on paths, so this cannot be an error. */
function notesOnIgnoredPaths({ grantee, name, privileges, paths }: PrivilegeChange): readonly Note[] {
  const clusterWide = privileges.filter((privilege) => !isPathPrivilege(privilege));
  if (clusterWide.length === 0 || paths.includes("root")) return [];
  const them = clusterWide.length === 1 ? "it" : "them";
  return [
    warningNote(
      `the path has no effect on ${clusterWide.join(", ")}: ${grantee} ${name} now has ${them} for the whole cluster. If that is not intended, revoke ${them}`,
    ),
  ];
}

/** Only root may change root's password. Otherwise a user with MODIFY_PASSWORD could become root. */
function refuseForRoot({ name }: Principal, statement: AccessChange): void {
  if (statement.kind !== "setPassword" || statement.user !== ROOT_USER) return;
  if (name !== ROOT_USER)
    throw new RingtideError("NO_PERMISSION", "only the user root may change the password of root");
  checkRootPassword(statement.password);
}

function requireKnown(access: Access, what: Grantee, name: string): void {
  if (what === "user" ? access.hasUser(name) : access.hasRole(name)) return;
  throw new RingtideError("ACCESS_NOT_FOUND", `there is no ${what} ${name}`);
}

interface ListedGrant extends GrantedPath {
  /** The role through which the user has the grant, or empty for a direct grant. */
  readonly role: string;
}

/** Returns the grants of a user or role at, above and below the statement's paths. */
function grantsOf(
  access: Access,
  { grantee, name, paths }: Extract<Listing, { kind: "listPrivileges" }>,
): readonly ListedGrant[] {
  requireKnown(access, grantee, name);
  const roles = grantee === "role" ? [] : access.rolesOf(name);
  return [
    ...access.grantsTo(grantee, name).map((grant) => ({ role: "", ...grant })),
    ...roles.flatMap((role) => access.grantsTo("role", role).map((grant) => ({ role, ...grant }))),
  ].filter(({ path }) => paths.length === 0 || paths.some((each) => overlaps(access, path, each)));
}

/** One row per path, as in `root.ln : READ_TIMESERIES INSERT_TIMESERIES`. For users, a column names the role. */
function onePathARow(grants: readonly ListedGrant[], grantee: Grantee): ResultSet {
  const texts = grants.map(({ path, privileges }) => `${path} : ${privileges.join(" ")}`);
  if (grantee === "role") return showRows(["privilege", DataType.TEXT, texts]);
  return showRows(["role", DataType.TEXT, grants.map(({ role }) => role)], ["privilege", DataType.TEXT, texts]);
}

/** One row per privilege, as in IoTDB 2. Cluster-wide privileges have no scope. */
function onePrivilegeARow(grants: readonly ListedGrant[]): ResultSet {
  const rows = grants.flatMap(({ role, path, privileges }) =>
    [privileges.filter((each) => !isPathPrivilege(each)), privileges.filter(isPathPrivilege)].flatMap((some, i) =>
      laterNamesOf(some).map((name) => ({ role, scope: i === 0 ? "" : `${path}.**`, name })),
    ),
  );
  return showRows(
    ["Role", DataType.TEXT, rows.map(({ role }) => role)],
    ["Scope", DataType.TEXT, rows.map(({ scope }) => scope)],
    ["Privileges", DataType.TEXT, rows.map(({ name }) => name)],
    ["GrantOption", DataType.BOOLEAN, rows.map(() => false)],
  );
}
