import { type ClusterApi, ROOT_USER } from "@ringtide/cluster";
import { isSamePassword, PathPattern, type PathPrivilege, RingtideError } from "@ringtide/common";
import type { DeviceBlock } from "@ringtide/engine";
import { type Audit, eventOf } from "./audit.ts";
import type { Need } from "./needs.ts";
import type { Principal } from "./principal.ts";
import { View } from "./view.ts";

/** The part of the cluster that access control uses. */
export interface UsersApi {
  readonly metaState: Pick<ClusterApi["metaState"], "access">;
  readonly time: Pick<ClusterApi["time"], "nowMs">;
  readonly coordinator: Pick<ClusterApi["coordinator"], "writeMeta" | "catchUpMetaForWrite">;
}

interface RightsOptions {
  readonly cluster: UsersApi;
  readonly audit: Audit;
}

/** Checks users' privileges. */
export class Rights {
  readonly #options: RightsOptions;

  constructor(options: RightsOptions) {
    this.#options = options;
  }

  /** False once a new login is required: the user was dropped, the password has changed, or the token has ended. */
  isCurrent({ name, credential, token, hasEnded }: Principal): boolean {
    if (hasEnded?.() === true) return false;
    const { metaState, time } = this.#options.cluster;
    const { access } = metaState;
    if (token !== undefined) return access.tokens.isValid(token.hash, time.nowMs);
    return access.hasUser(name) && isSamePassword(access.credentialOf(name), credential);
  }

  /** Returns the first privilege in `needs` that the user lacks. */
  missing(user: string, needs: readonly Need[]): Need | undefined {
    if (user === ROOT_USER) return undefined;
    const { access } = this.#options.cluster.metaState;
    return needs.find((need) => {
      if (need.isList === true) return this.#allowedPaths(user, need.path).length === 0;
      return !access.may(user, need.privilege, need.path && scopeOf(need.path));
    });
  }

  #allowedPaths(user: string, pattern: string): readonly string[] {
    const { access } = this.#options.cluster.metaState;
    return access.allowedPaths(user, "READ_TIMESERIES", exactPrefixOf(pattern));
  }

  /**
   * Returns the series that a query of the user may see, or undefined if nothing needs to be hidden. The view also
   * limits the query's notes, such as suggestions for misspelled names.
   */
  viewOf(user: string, needs: readonly Need[]): View | undefined {
    if (user === ROOT_USER) return undefined;
    const read = needs.flatMap(({ path }) => (path === undefined ? [] : [path]));
    const paths = new Set(read.flatMap((path) => this.#allowedPaths(user, path)));
    if (paths.has("root")) return undefined;
    const { access } = this.#options.cluster.metaState;
    const isPart = read.some((path) => !access.may(user, "READ_TIMESERIES", exactPrefixOf(path)));
    return new View([...paths], isPart);
  }

  /** Judges one exact path by this node's state, without catching up. */
  may(user: string, privilege: PathPrivilege, path: string): boolean {
    return user === ROOT_USER || this.#options.cluster.metaState.access.may(user, privilege, path);
  }

  /** Aliases work only for a user with the privilege on each whole device, as one can point to any series. */
  aliasesCount(user: string, privilege: PathPrivilege, written: readonly { readonly device: string }[]): boolean {
    return user === ROOT_USER || written.every(({ device }) => this.may(user, privilege, device));
  }

  /** Returns the missing privilege for the first series that the user may not write. */
  missingForSeries(user: string, written: readonly Pick<DeviceBlock, "device" | "measurements">[]): Need | undefined {
    if (user === ROOT_USER) return undefined;
    const { access } = this.#options.cluster.metaState;
    const privilege = "INSERT_TIMESERIES";
    for (const { device, measurements } of written) {
      if (access.may(user, privilege, device)) continue;
      const path = measurements.map((name) => `${device}.${name}`).find((each) => !access.may(user, privilege, each));
      if (path !== undefined) return { privilege, path };
    }
    return undefined;
  }

  /**
   * Throws NO_PERMISSION if `find` returns a missing privilege. It first catches up with the meta state and checks
   * again, because the privilege may just have been granted through another node. `what` is for the audit log.
   */
  async require(principal: Principal, find: () => Need | undefined, what: string): Promise<void> {
    if (find() === undefined) return;
    await this.#options.cluster.coordinator.catchUpMetaForWrite();
    const need = find();
    if (need === undefined) return;
    const error = noPermission(principal.name, need);
    this.#options.audit(eventOf(principal, "refused", what, error.message));
    throw error;
  }
}

/** Returns the part of the path before the first wildcard. */
function exactPrefixOf(pattern: string): string {
  return new PathPattern(pattern).prefixPath;
}

/**
 * Converts a pattern to a path whose prefixes can be looked up. Privileges are never granted on wildcards, so only a
 * privilege on the path before a wildcard covers it.
 */
function scopeOf(pattern: string): string {
  if (pattern.startsWith("**")) return "root";
  return pattern.replace(/^\*(?=\.|$)/, "root").replace(/!$/, "");
}

export function noPermission(user: string, { privilege, path }: Need): RingtideError {
  const where = path === undefined ? "" : ` on ${path}`;
  return new RingtideError("NO_PERMISSION", `user ${user} needs the privilege ${privilege}${where}`, {
    details: { privilege, ...(path !== undefined && { path }) },
  });
}
