import { type ClusterFront, ROOT_USER } from "@ringtide/cluster";
import { isSamePassword, knows, PathPattern, type PathPrivilege, RingtideError } from "@ringtide/common";
import type { DeviceBlock } from "@ringtide/engine";
import { type Audit, eventOf } from "./audit.ts";
import type { Need } from "./needs.ts";
import type { Principal } from "./principal.ts";
import { View } from "./view.ts";

/** What users and their rights need of the cluster. */
export interface UsersFront {
  readonly metaState: Pick<ClusterFront["metaState"], "access" | "clusterVersion">;
  readonly coordinator: Pick<ClusterFront["coordinator"], "writeMeta" | "catchUpMetaForWrite">;
}

interface RightsOptions {
  readonly cluster: UsersFront;
  readonly audit: Audit;
}

/** Decides whether a user may do something. */
export class Rights {
  readonly #options: RightsOptions;

  constructor(options: RightsOptions) {
    this.#options = options;
  }

  /** False once the user has another password, or was dropped: who goes on has to log in again. */
  isCurrent({ name, credential }: Principal): boolean {
    const { access } = this.#options.cluster.metaState;
    return access.hasUser(name) && isSamePassword(access.credentialOf(name), credential);
  }

  /** The first of the needs that the user does not have the privilege for. */
  missing(user: string, needs: readonly Need[]): Need | undefined {
    if (user === ROOT_USER) return undefined;
    const { access } = this.#options.cluster.metaState;
    return needs.find((need) => {
      if (need.isList === true && this.#canHide) return this.#allowedPaths(user, need.path).length === 0;
      return !access.may(user, need.privilege, need.path && scopeOf(need.path));
    });
  }

  /** True once all replicas can leave series out of an answer. */
  get #canHide(): boolean {
    return knows(this.#options.cluster.metaState, "hiddenSeries");
  }

  #allowedPaths(user: string, pattern: string): readonly string[] {
    const { access } = this.#options.cluster.metaState;
    return access.allowedPaths(user, "READ_TIMESERIES", exactPrefixOf(pattern));
  }

  /**
   * What a query of the user may see. Undefined: everything, or the needs cover all that it reads. Also remarks of the
   * query, such as names that were probably meant, come only from there.
   */
  viewOf(user: string, needs: readonly Need[]): View | undefined {
    if (user === ROOT_USER || !this.#canHide) return undefined;
    const read = needs.flatMap(({ path }) => (path === undefined ? [] : [path]));
    const paths = new Set(read.flatMap((path) => this.#allowedPaths(user, path)));
    if (paths.has("root")) return undefined;
    const { access } = this.#options.cluster.metaState;
    const isPart = read.some((path) => !access.may(user, "READ_TIMESERIES", exactPrefixOf(path)));
    return new View([...paths], isPart);
  }

  /** Aliases count only for a user who has the privilege on the whole of each device. Else one could open any series there. */
  aliasesCount(user: string, privilege: PathPrivilege, written: readonly { readonly device: string }[]): boolean {
    const { access } = this.#options.cluster.metaState;
    return user === ROOT_USER || written.every(({ device }) => access.may(user, privilege, device));
  }

  /** The first series that the user may not write. */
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
   * Throws NO_PERMISSION when `find` finds a need that the user lacks. Looks again first with the newest state of the
   * cluster, because another node may have just granted the privilege. `what` is for the audit.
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

/** The nodes before the first wildcard. */
function exactPrefixOf(pattern: string): string {
  return new PathPattern(pattern).exactPrefix.join(".") || "root";
}

/**
 * A pattern as a path whose beginnings can be looked up. Wildcards are never granted, so what they stand for is only
 * allowed by a privilege on the path before them.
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
