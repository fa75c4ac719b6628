import { PRIVILEGES } from "@ringtide/common";
import * as v from "valibot";
import { fields, listOf, NAME, ofKind } from "../base/command-schema.ts";

const PRIVILEGE_CHANGE = fields({
  grantee: v.picklist(["user", "role"]),
  name: NAME,
  privileges: v.pipe(listOf(v.picklist(PRIVILEGES)), v.nonEmpty()),
  /** Each privilege applies to these paths and everything below them. */
  paths: v.pipe(listOf(NAME), v.nonEmpty()),
});
export type PrivilegeChange = v.InferOutput<typeof PRIVILEGE_CHANGE>;

/** The commands that change users, roles and privileges. */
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
]);
export type AccessCommand = v.InferOutput<typeof ACCESS_COMMAND>;
