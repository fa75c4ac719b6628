import {
  findPrefix,
  isPathPrivilege,
  isPrefixPath,
  type PathPrivilege,
  PRIVILEGES,
  type Privilege,
  pathOfScope,
  policyAround,
  policyOfPath,
  saltOf,
} from "@ringtide/common";
import type { ApplyOutcome } from "@ringtide/engine";
import type { AccessCommand, PrivilegeChange } from "./access-command.ts";
import type { MetaPart } from "./part.ts";
import { PathMap } from "./path-map.ts";
import { type StoredTokens, Tokens } from "./tokens.ts";

/** The superuser, which always exists. */
export const ROOT_USER = "root";

/** Global privileges are stored on this path. */
const EVERYWHERE = "root";

type Grants = PathMap<Set<Privilege>>;

export interface GrantedPath {
  readonly path: string;
  /** In the order of PRIVILEGES. */
  readonly privileges: readonly Privilege[];
}

interface User {
  /** The password hash. Undefined for the user root while it has its initial password. */
  credential: string | undefined;
  readonly roles: Set<string>;
  readonly grants: Grants;
}

interface StoredAccess extends StoredTokens {
  /** The users and roles. Absent while root is the only user and has its initial password. */
  readonly access?: StoredUsers;
}

interface StoredUsers {
  readonly users: readonly {
    readonly name: string;
    readonly credential?: string;
    readonly roles: readonly string[];
    readonly grants: readonly GrantedPath[];
  }[];
  readonly roles: readonly { readonly name: string; readonly grants: readonly GrantedPath[] }[];
}

/** Bounds the state that each node holds in memory. */
const MAX_USERS = 100_000;

/** The commands that take no access away. */
const ADDITIONS: ReadonlySet<AccessCommand["kind"]> = new Set([
  "createUser",
  "createRole",
  "grantRole",
  "grantPrivileges",
  "createToken",
  // The login that it may evict was not withdrawn by anybody.
  "createLogin",
  "useLogin",
]);

const DONE: ApplyOutcome = { ok: true, affected: 1 };

function exists(message: string): ApplyOutcome {
  return { ok: false, code: "ACCESS_EXISTS", message };
}

function missing(message: string): ApplyOutcome {
  return { ok: false, code: "ACCESS_NOT_FOUND", message };
}

/** Users, roles, their privileges and their tokens. */
export class Access implements MetaPart<AccessCommand, StoredAccess> {
  readonly #users = new Map<string, User>();
  readonly #roles = new Map<string, Grants>();
  readonly #tokens = new Tokens();
  #changes = 0;
  #restrictions = 0;

  readonly #policyPaths: (database: string) => readonly string[];
  readonly #aliasOf: (path: string) => string | undefined;

  /** `policyPaths` returns the paths of an InfluxDB database's retention policies. For `aliasOf`, see `Policies`. */
  constructor(
    policyPaths: (database: string) => readonly string[] = () => [],
    aliasOf: (path: string) => string | undefined = () => undefined,
  ) {
    this.#aliasOf = aliasOf;
    this.#policyPaths = policyPaths;
    this.restore({});
  }

  restore({ access: stored, ...tokens }: StoredAccess): void {
    this.#changes++;
    this.#tokens.restore(tokens);
    this.#users.clear();
    this.#roles.clear();
    this.#users.set(ROOT_USER, { credential: undefined, roles: new Set(), grants: new PathMap() });
    for (const { name, grants } of stored?.roles ?? []) this.#roles.set(name, grantsOf(grants));
    for (const { name, credential, roles, grants } of stored?.users ?? [])
      this.#users.set(name, { credential, roles: new Set(roles), grants: grantsOf(grants) });
  }

  store(): StoredAccess {
    if (!this.hasUsers && this.isOpen && this.#roles.size === 0) return {};
    const access = {
      users: Array.from(this.#users, ([name, { credential, roles, grants }]) => ({
        name,
        ...(credential !== undefined && { credential }),
        roles: [...roles],
        grants: listOf(grants),
      })),
      roles: Array.from(this.#roles, ([name, grants]) => ({ name, grants: listOf(grants) })),
    };
    return { access, ...this.#tokens.store() };
  }

  get tokens(): Pick<Tokens, "all" | "of" | "find" | "login" | "isValid"> {
    return this.#tokens;
  }

  /** Increases with each change, so that callers can cache their checks. The value differs between nodes. */
  get changes(): number {
    return this.#changes;
  }

  /** Like `changes`, but only for those that may take access away. */
  get restrictions(): number {
    return this.#restrictions;
  }

  /** True while root has its initial password. Callers that name no user then count as root. */
  get isOpen(): boolean {
    return this.credentialOf(ROOT_USER) === undefined;
  }

  /** True if there are users other than root. */
  get hasUsers(): boolean {
    return this.#users.size > 1;
  }

  /** Returns undefined for an unknown user, and for root with its initial password. */
  credentialOf(user: string): string | undefined {
    return this.#users.get(user)?.credential;
  }

  hasUser(user: string): boolean {
    return this.#users.has(user);
  }

  hasRole(role: string): boolean {
    return this.#roles.has(role);
  }

  /** True if the user has the privilege, directly or through a role. `path` matters only for path privileges. */
  may(user: string, privilege: Privilege, path: string = EVERYWHERE): boolean {
    const known = this.#users.get(user);
    if (known === undefined) return false;
    if (user === ROOT_USER) return true;
    // Maintaining the cluster requires monitoring it.
    if (privilege === "MONITOR" && this.may(user, "MAINTAIN")) return true;
    if (this.#allows(known.grants, privilege, path)) return true;
    for (const role of known.roles) if (this.roleMay(role, privilege, path)) return true;
    return false;
  }

  roleMay(role: string, privilege: Privilege, path: string): boolean {
    const grants = this.#roles.get(role);
    return grants !== undefined && this.#allows(grants, privilege, path);
  }

  #allows(grants: Grants, privilege: Privilege, path: string): boolean {
    if (allows(grants, privilege, path)) return true;
    const policy = grants.size > 0 ? policyAround(path) : undefined;
    if (policy === undefined) return false;
    const database = pathOfScope(policy.scope);
    if (database === policy.path || this.#aliasOf(database) !== policy.path) return false;
    return allows(grants, privilege, database + path.slice(policy.path.length));
  }

  /** Returns the other path that a grant covers, if the path of its database is an alias of a retention policy. */
  aliasOfGrant(granted: string): string | undefined {
    const database = policyAround(granted)?.path;
    if (database === undefined) return undefined;
    const policy = this.#aliasOf(database);
    return policy && policy + granted.slice(database.length);
  }

  /**
   * Returns where the user has the privilege, directly or through a role: a granted path that covers `path`, or else
   * the granted paths below it, if any.
   */
  allowedPaths(user: string, privilege: PathPrivilege, path: string): readonly string[] {
    if (user === ROOT_USER) return [EVERYWHERE];
    const known = this.#users.get(user);
    const roles = Array.from(known?.roles ?? [], (role) => this.#roles.get(role));
    // The grants on an alias apply to its policy, so they may be anywhere in the path of the database.
    const policy = policyAround(path);
    const database = policy && pathOfScope(policy.scope);
    const tops = database !== undefined && this.#aliasOf(database) !== undefined ? [path, database] : [path];
    const below = new Set<string>();
    for (const grants of [known?.grants, ...roles]) {
      const above = grants && coveringPath(grants, privilege, path);
      if (above !== undefined) return [above];
      for (const granted of tops.flatMap((top) => grants?.within(top) ?? [])) {
        if (grants?.get(granted)?.has(privilege) !== true) continue;
        const aliased = this.aliasOfGrant(granted);
        if (aliased !== undefined && isPrefixPath(aliased, path)) return [aliased];
        if (aliased !== undefined && isPrefixPath(path, aliased)) below.add(aliased);
        if (!isPrefixPath(path, granted)) continue;
        const top = pathOfScope(granted);
        below.add(top);
        if (top !== granted) for (const one of this.#policyPaths(policyOfPath(top).database)) below.add(one);
      }
    }
    return [...below];
  }

  /** Sorted. */
  get users(): readonly string[] {
    return [...this.#users.keys()].sort();
  }

  /** In the order of their creation. */
  get usersByAge(): readonly string[] {
    return [...this.#users.keys()];
  }

  /** Sorted. */
  get roles(): readonly string[] {
    return [...this.#roles.keys()].sort();
  }

  /** Sorted. Empty when there is no such user. */
  rolesOf(user: string): readonly string[] {
    return [...(this.#users.get(user)?.roles ?? [])].sort();
  }

  /** Returns the privileges granted directly to a user or role, sorted by path. */
  grantsTo(grantee: "user" | "role", name: string): readonly GrantedPath[] {
    if (grantee === "user" && name === ROOT_USER) return [{ path: EVERYWHERE, privileges: PRIVILEGES }];
    return listOf(this.#grantsTo(grantee, name) ?? new PathMap());
  }

  #grantsTo(grantee: "user" | "role", name: string): Grants | undefined {
    return grantee === "user" ? this.#users.get(name)?.grants : this.#roles.get(name);
  }

  execute(command: AccessCommand): ApplyOutcome {
    const outcome = this.#execute(command);
    if (outcome.ok) this.#changes++;
    if (outcome.ok && !ADDITIONS.has(command.kind)) this.#restrictions++;
    return outcome;
  }

  #execute(command: AccessCommand): ApplyOutcome {
    switch (command.kind) {
      case "createUser":
        return this.#createUser(command.user, command.credential);
      case "setCredential":
        this.#tokens.passwordChanged(command.user);
        return this.#setCredential(command.user, command.credential);
      case "renewCredential":
        if (this.credentialOf(command.user) !== command.before) return { ok: true, affected: 0 };
        return this.#setCredential(command.user, command.credential);
      case "dropUser":
        if (command.user === ROOT_USER)
          return { ok: false, code: "ACCESS_INVALID", message: "the user root cannot be dropped" };
        this.#tokens.userDropped(command.user);
        return this.#users.delete(command.user) ? DONE : missing(`there is no user ${command.user}`);
      case "createRole":
        if (this.#roles.has(command.role)) return exists(`role ${command.role} already exists`);
        if (this.#roles.size >= MAX_USERS) return tooMany("roles");
        this.#roles.set(command.role, new PathMap());
        return DONE;
      case "dropRole":
        for (const { roles } of this.#users.values()) roles.delete(command.role);
        return this.#roles.delete(command.role) ? DONE : missing(`there is no role ${command.role}`);
      case "grantRole":
      case "revokeRole":
        return this.#changeRoles(command.user, command.role, command.kind === "grantRole");
      case "grantPrivileges":
      case "revokePrivileges":
        return this.#changePrivileges(command, command.kind === "grantPrivileges");
      case "createToken": {
        const { kind: _, salt, ...token } = command;
        return this.#refusalOfToken(token.user, salt) ?? this.#tokens.create(token);
      }
      case "dropToken":
        if (!this.#users.has(command.user)) return missing(`there is no user ${command.user}`);
        return this.#tokens.drop(command.user, command.name);
      case "createLogin": {
        const { kind: _, salt, atMs, ...login } = command;
        const refusal = this.#refusalOfToken(login.user, salt);
        return refusal ?? this.#tokens.createLogin({ ...login, createdMs: atMs, usedMs: atMs });
      }
      case "useLogin":
        return this.#tokens.useLogin(command.hash, command.atMs, command.renews === true);
      case "dropLogin":
        return this.#tokens.dropLogin(command.hash);
    }
  }

  /** The node that checked the user's password may not have known its newest change, which `salt` reveals. */
  #refusalOfToken(name: string, salt: string | undefined): ApplyOutcome | undefined {
    const user = this.#users.get(name);
    if (user === undefined) return missing(`there is no user ${name}`);
    if (user.credential === undefined) {
      const message = "root needs a password before it can have tokens: run ALTER USER root SET PASSWORD '…'";
      return { ok: false, code: "ACCESS_INVALID", message };
    }
    if (salt === undefined || salt === saltOf(user.credential)) return undefined;
    return { ok: false, code: "ACCESS_INVALID", message: `user ${name} has a new password: log in again` };
  }

  #createUser(name: string, credential: string): ApplyOutcome {
    if (this.#users.has(name)) return exists(`user ${name} already exists`);
    if (this.#users.size >= MAX_USERS) return tooMany("users");
    this.#users.set(name, { credential, roles: new Set(), grants: new PathMap() });
    return DONE;
  }

  #setCredential(name: string, credential: string): ApplyOutcome {
    const user = this.#users.get(name);
    if (user === undefined) return missing(`there is no user ${name}`);
    user.credential = credential;
    return DONE;
  }

  #changeRoles(name: string, role: string, isGranted: boolean): ApplyOutcome {
    const user = this.#users.get(name);
    if (user === undefined) return missing(`there is no user ${name}`);
    if (!this.#roles.has(role)) return missing(`there is no role ${role}`);
    if (isGranted === user.roles.has(role))
      return isGranted ? exists(`user ${name} already has role ${role}`) : missing(`user ${name} has no role ${role}`);
    if (isGranted) user.roles.add(role);
    else user.roles.delete(role);
    return DONE;
  }

  #changePrivileges(change: PrivilegeChange, isGranted: boolean): ApplyOutcome {
    const { grantee, name } = change;
    if (grantee === "user" && name === ROOT_USER)
      return { ok: false, code: "ACCESS_INVALID", message: "the user root always has all privileges" };
    const grants = this.#grantsTo(grantee, name);
    if (grants === undefined) return missing(`there is no ${grantee} ${name}`);
    let affected = 0;
    for (const privilege of change.privileges)
      for (const path of isPathPrivilege(privilege) ? change.paths : [EVERYWHERE])
        if (changeGrant(grants, path, privilege, isGranted)) affected++;
    if (affected > 0) return { ok: true, affected };
    return isGranted
      ? exists(`${grantee} ${name} already has these privileges`)
      : missing(`${grantee} ${name} was not granted these privileges on that path`);
  }
}

function tooMany(what: string): ApplyOutcome {
  return {
    ok: false,
    code: "ACCESS_INVALID",
    message: `the limit of ${MAX_USERS} ${what} is reached: drop some first`,
  };
}

function allows(grants: Grants, privilege: Privilege, path: string): boolean {
  return grants.size > 0 && coveringPath(grants, privilege, path) !== undefined;
}

/** Returns a path at or above `path` on which the privilege is granted, directly or through its database. */
function coveringPath(grants: Grants, privilege: Privilege, path: string): string | undefined {
  const isGranted = (scope: string): boolean => grants.get(scope)?.has(privilege) === true;
  const above = findPrefix(path, isGranted);
  if (above !== undefined) return above;
  const policy = policyAround(path);
  return policy !== undefined && isGranted(policy.scope) ? policy.path : undefined;
}

/** Returns false if nothing changed. */
function changeGrant(grants: Grants, path: string, privilege: Privilege, isGranted: boolean): boolean {
  const there = grants.get(path);
  if (isGranted) {
    if (there === undefined) grants.set(path, new Set([privilege]));
    else if (there.has(privilege)) return false;
    else there.add(privilege);
    return true;
  }
  if (there?.delete(privilege) !== true) return false;
  if (there.size === 0) grants.delete(path);
  return true;
}

function listOf(grants: Grants): readonly GrantedPath[] {
  return grants.paths.map((path) => ({ path, privileges: PRIVILEGES.filter((each) => grants.get(path)?.has(each)) }));
}

function grantsOf(list: readonly GrantedPath[]): Grants {
  const grants: Grants = new PathMap();
  for (const { path, privileges } of list) grants.set(path, new Set(privileges));
  return grants;
}
