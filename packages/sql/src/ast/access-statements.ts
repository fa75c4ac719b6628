import type { Privilege } from "@ringtide/common";

export type Grantee = "user" | "role";

/** Statements about users, roles and their privileges. */
export type AccessStatement =
  | { readonly kind: "createUser" | "setPassword"; readonly user: string; readonly password: string }
  | { readonly kind: "dropUser"; readonly user: string }
  | { readonly kind: "createRole" | "dropRole"; readonly role: string }
  | {
      readonly kind: "grantPrivileges" | "revokePrivileges";
      readonly grantee: Grantee;
      readonly name: string;
      /** ALL is expanded to the individual privileges. */
      readonly privileges: readonly Privilege[];
      /** Each path covers its subtree. Empty means root. */
      readonly paths: readonly string[];
      /** If set, a revocation keeps the grants below the paths. It has no syntax. */
      readonly isExact?: true;
    }
  | { readonly kind: "grantRole" | "revokeRole"; readonly role: string; readonly user: string }
  /** Lists the users that have `role`, or all users if it is undefined. */
  | { readonly kind: "listUsers"; readonly role: string | undefined }
  /** Lists the roles of `user`, or all roles if it is undefined. */
  | { readonly kind: "listRoles"; readonly user: string | undefined }
  /** Lists the privileges that affect `paths`, or all privileges if it is empty. */
  | {
      readonly kind: "listPrivileges";
      readonly grantee: Grantee;
      readonly name: string;
      readonly paths: readonly string[];
    };

/** Statements about tokens. `user` is undefined without FOR USER. */
export type TokenStatement =
  | {
      readonly kind: "createToken";
      readonly name: string;
      readonly user: string | undefined;
      /** Undefined for EXPIRES NEVER. */
      readonly lifetimeMs: number | undefined;
    }
  | { readonly kind: "dropToken"; readonly name: string; readonly user: string | undefined }
  | { readonly kind: "showTokens"; readonly user: string | undefined };
