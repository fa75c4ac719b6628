import { PRIVILEGES } from "@ringtide/common";
import * as v from "valibot";
import { FLAG, fields, INTEGER, listOf, NAME, ofKind } from "../base/command-schema.ts";

const PRIVILEGE_CHANGE = fields({
  grantee: v.picklist(["user", "role"]),
  name: NAME,
  privileges: v.pipe(listOf(v.picklist(PRIVILEGES)), v.nonEmpty()),
  /** Each privilege applies to these paths and everything below them. */
  paths: v.pipe(listOf(NAME), v.nonEmpty()),
});
export type PrivilegeChange = v.InferOutput<typeof PRIVILEGE_CHANGE>;

/** The commands that change users, roles, privileges and tokens. */
export const ACCESS_COMMAND = v.variant("kind", [
  /** A credential verifies a password without containing it. */
  ofKind("createUser", { user: NAME, credential: NAME }),
  ofKind("setCredential", { user: NAME, credential: NAME }),
  /** Replaces the credential with a stronger one for the same password. No effect unless it still is `before`. */
  ofKind("renewCredential", { user: NAME, before: NAME, credential: NAME }),
  ofKind("dropUser", { user: NAME }),
  ofKind("createRole", { role: NAME }),
  ofKind("dropRole", { role: NAME }),
  ofKind("grantRole", { role: NAME, user: NAME }),
  ofKind("revokeRole", { role: NAME, user: NAME }),
  ofKind("grantPrivileges", PRIVILEGE_CHANGE.entries),
  ofKind("revokePrivileges", PRIVILEGE_CHANGE.entries),
  /** With `salt`, it is refused unless the user still has the password with that salt. Times are cluster time. */
  ofKind("createToken", {
    user: NAME,
    name: NAME,
    hash: NAME,
    createdMs: INTEGER,
    expiresMs: v.exactOptional(INTEGER),
    salt: v.exactOptional(NAME),
  }),
  ofKind("dropToken", { user: NAME, name: NAME }),
  /** The logins of the web console; see `ConsoleLogin`. */
  ofKind("createLogin", { user: NAME, salt: NAME, hash: NAME, atMs: INTEGER, parent: v.exactOptional(NAME) }),
  ofKind("useLogin", { hash: NAME, atMs: INTEGER, renews: FLAG }),
  ofKind("dropLogin", { hash: NAME }),
]);
export type AccessCommand = v.InferOutput<typeof ACCESS_COMMAND>;
