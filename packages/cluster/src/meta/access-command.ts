import { isPrivilege, type Privilege } from "@ringtide/common";
import type { CommandFields } from "./part.ts";

/** The commands that change users, roles and privileges. */
export type AccessCommand =
  /** A credential verifies a password without containing it. */
  | { readonly kind: "createUser" | "setCredential"; readonly user: string; readonly credential: string }
  /** Replaces the credential with a stronger one for the same password. No effect unless it still is `before`. */
  | { readonly kind: "renewCredential"; readonly user: string; readonly before: string; readonly credential: string }
  | { readonly kind: "dropUser"; readonly user: string }
  | { readonly kind: "createRole" | "dropRole"; readonly role: string }
  | { readonly kind: "grantRole" | "revokeRole"; readonly role: string; readonly user: string }
  | (PrivilegeChange & { readonly kind: "grantPrivileges" | "revokePrivileges" });

export interface PrivilegeChange {
  readonly grantee: "user" | "role";
  readonly name: string;
  readonly privileges: readonly Privilege[];
  /** Each privilege applies to these paths and everything below them. */
  readonly paths: readonly string[];
}

export function readAccessCommand(fields: CommandFields): AccessCommand | undefined {
  const { kind, user, role, before, credential, grantee, name, privileges, paths } = fields;
  switch (kind) {
    case "createUser":
    case "setCredential":
      return isText(user) && isText(credential) ? { kind, user, credential } : undefined;
    case "renewCredential":
      return isText(user) && isText(before) && isText(credential) ? { kind, user, before, credential } : undefined;
    case "dropUser":
      return isText(user) ? { kind, user } : undefined;
    case "createRole":
    case "dropRole":
      return isText(role) ? { kind, role } : undefined;
    case "grantRole":
    case "revokeRole":
      return isText(role) && isText(user) ? { kind, role, user } : undefined;
    case "grantPrivileges":
    case "revokePrivileges":
      if ((grantee !== "user" && grantee !== "role") || !isText(name)) return undefined;
      if (!isListOf(privileges, isPrivilege) || !isListOf(paths, isText)) return undefined;
      return { kind, grantee, name, privileges, paths };
    default:
      return undefined;
  }
}

function isText(value: unknown): value is string {
  return typeof value === "string" && value !== "";
}

function isListOf<T>(value: unknown, isOne: (each: unknown) => each is T): value is readonly T[] {
  return Array.isArray(value) && value.length > 0 && value.every(isOne);
}
