import type { ClusterApi, StorageGroupCommand } from "@ringtide/cluster";
import {
  FOREVER_MS,
  hasCode,
  PathPattern,
  type PolicyChange,
  policyOfPath,
  type RequestId,
  RingtideError,
  sleep,
  splitPath,
  type Ttl,
  ttlsFor,
  ttlsNear,
  ttlTopOf,
} from "@ringtide/common";
import type { ResultSet } from "@ringtide/query";
import type { PathText } from "@ringtide/sql";
import { DataType } from "@ringtide/tsfile";
import type { StatementOf } from "./access/needs.ts";
import type { View } from "./access/view.ts";
import { knownEverywhere } from "./admin/known-everywhere.ts";
import type { Deleter } from "./deleter.ts";
import type { Dialect } from "./dialects/dialect.ts";
import { showRows } from "./show-rows.ts";
import type { SearchOptions } from "./templates/search.ts";
import { findNoEffect } from "./ttl/no-effect.ts";
import { notesOnSet, notesOnUnset } from "./ttl/notes.ts";
import { scopeOf, type TtlChange } from "./ttl/scope.ts";
import { patternsOf } from "./writes.ts";

const DROP_POLL_MS = 50;
/** How long a deletion may go without progress. Its total time is unlimited. */
const DROP_WAIT_MS = 30_000;

/** Executes the statements about storage groups and TTLs. */
export class StorageGroupStatements {
  readonly #cluster: ClusterApi;
  readonly #options: SearchOptions;

  constructor(options: SearchOptions) {
    this.#cluster = options.cluster;
    this.#options = options;
  }

  async create(
    request: RequestId | undefined,
    { kind: _, path, ...change }: StatementOf<"createStorageGroup">,
  ): Promise<number> {
    const isTtlChosen = change.ttlMs !== undefined;
    return this.#cluster.data.createStorageGroup(path, request, { ...change, ...(isTtlChosen && { isTtlChosen }) });
  }

  async alter(deleter: Deleter, statement: StatementOf<"alterStorageGroup">): Promise<number> {
    return deleter.change({ ...statement, kind: "alterStorageGroup" });
  }

  async createPolicy(request: RequestId | undefined, change: PolicyChange): Promise<number> {
    const { metaState, coordinator } = this.#cluster;
    const redirects = change.isDefault && metaState.policies.pathOf(policyOfPath(change.path).database) !== change.path;
    const { affected } = await coordinator.writeMeta(request, this.#policyCommand(change));
    // Otherwise a node that lags learns of the policy when it tries to create the storage group for a write.
    if (redirects) await this.#inForce("the retention policy was created");
    return affected;
  }

  async alterPolicy(deleter: Deleter, change: PolicyChange): Promise<number> {
    const affected = await deleter.change(this.#policyCommand(change));
    await this.#inForce("the retention policy was changed");
    return affected;
  }

  #policyCommand(change: PolicyChange): StorageGroupCommand {
    return { kind: "setPolicy", ...change, defaultTtlMs: this.#cluster.expiry.defaultTtlMs };
  }

  /** Waits for all live nodes, because each chooses the default policy for a write from its own meta state. */
  async #inForce(done: string): Promise<void> {
    const { metaState, coordinator } = this.#cluster;
    if (metaState.members.length === 1) return;
    await coordinator.catchUpMetaForWrite();
    await knownEverywhere(this.#cluster, metaState.appliedIndex, done);
  }

  /** Says why EXPIRE_SERIES has no effect on a storage group, if it has none. */
  noteOnSeriesExpiry(path: string): string | undefined {
    const { metaState, expiry } = this.#cluster;
    if (!expiry.createsSeries) return "EXPIRE_SERIES has no effect while enable_auto_create_schema is off";
    if (ttlsFor(ttlsNear(metaState.ttls, path), path).length > 0) return undefined;
    return `EXPIRE_SERIES has no effect until ${path} has a TTL, such as: SET TTL TO ${path} 30d`;
  }

  async setTtl(deleter: Deleter, statement: StatementOf<"setTtl">): Promise<number> {
    const { path, reach, ttlMs } = statement;
    try {
      return await this.#writeTtl(deleter, statement);
    } catch (error) {
      // Users often set a TTL before the first write. IoTDB clients have another reach, and get no advice.
      if (reach !== "all" || ttlMs === undefined || !hasCode(error, "STORAGE_GROUP_NOT_FOUND")) throw error;
      throw new RingtideError(
        "STORAGE_GROUP_NOT_FOUND",
        `${path} is not a database: create one first, or use SET TTL TO ${path}.**, which also applies to future devices`,
      );
    }
  }

  async #writeTtl(deleter: Deleter, { path, reach, ttlMs }: StatementOf<"setTtl">): Promise<number> {
    const ttl = ttlMs === undefined ? {} : { ttlMs };
    if (reach !== "storage groups") return deleter.change({ kind: "setTtlOfPath", path, reach, ...ttl });
    return deleter.change({ kind: "setTtl", path, ...ttl, reachesBelow: true });
  }

  /** Runs a statement that changes a TTL, and adds notes on which rows now expire or why the TTL has no effect. */
  async explained(
    change: TtlChange,
    run: () => Promise<number>,
  ): Promise<{ readonly affected: number; readonly notes: readonly string[] }> {
    const { metaState, coordinator } = this.#cluster;
    // Catch up, or UNSET TTL could miss a TTL that was just set through another node.
    if (change.ttlMs === undefined) await coordinator.catchUpMetaForWrite();
    const earlier = ttlsNear(metaState.ttls, change.path);
    const affected = await run();
    return { affected, notes: await this.#notesOn(change, earlier) };
  }

  async #notesOn(change: TtlChange, earlier: readonly Ttl[]): Promise<readonly string[]> {
    const scope = scopeOf(change, this.#cluster.metaState);
    if (change.ttlMs === undefined) return notesOnUnset(change, earlier, scope, this.#options);
    const noEffect = await findNoEffect(change, scope, this.#options);
    if (noEffect?.isSeries) return [noEffect.note];
    return [
      ...(noEffect === undefined ? [] : [noEffect.note]),
      ...notesOnSet(change, change.ttlMs, scope, this.#options),
    ];
  }

  /**
   * Implements SHOW TTL: the visible storage groups with their effective TTLs, and other paths that have a TTL. `paths`
   * (wildcards allowed) restricts the result to those at or below them.
   */
  showTtl(
    paths: readonly PathText[] | undefined,
    { syntax: { ttlReach }, lists }: Dialect,
    view: View | undefined,
  ): ResultSet {
    const { metaState } = this.#cluster;
    const patterns = paths?.map(({ text }) => new PathPattern(text.replace(/\.\*\*$/, "")));
    const tops = Array.from(new Set(patterns?.map(({ prefixPath }) => prefixPath) ?? ["root"]));
    const ttls = tops.flatMap((top) => ttlsNear(metaState.ttls, top));
    const storageGroups = tops.flatMap((top) => metaState.storageGroupsNear(top));
    // From IoTDB 1.0 on, a path without `.**` means one device.
    const spelled = (path: string) =>
      !lists.isLater ? path : path.endsWith("!") ? ttlTopOf(path) : `${ttlTopOf(path)}.**`;
    const all = [
      ...(ttlReach === "storage groups"
        ? []
        : ttls.map(({ path, ttlMs }) => [path, ttlMs === FOREVER_MS ? undefined : ttlMs] as const)),
      ...storageGroups.map((name) => [name, metaState.ttlMsOf(`${name}.*`)] as const),
    ];
    const isShown = (top: string) =>
      (view?.hasStorageGroup(top) ?? true) && (patterns?.some((one) => one.matchesPrefixOf(splitPath(top))) ?? true);
    const shown = new Map(all.filter(([path]) => isShown(ttlTopOf(path))).map(([path, ms]) => [spelled(path), ms]));
    const names = Array.from(shown.keys()).sort();
    const values = names.map((name) => shown.get(name));
    if (lists.isLater)
      return showRows(
        ["Device", DataType.TEXT, names],
        [lists.ttl, DataType.TEXT, values.map((ms) => String(ms ?? "INF"))],
      );
    return showRows(
      ["storage group", DataType.TEXT, names],
      [lists.ttl, DataType.INT64, values.map((ms) => (ms === undefined ? undefined : BigInt(ms)))],
    );
  }

  /** Deletes the storage groups that match the paths. Returns when the data groups have dropped their series. */
  async delete(
    deleter: Deleter,
    { paths, owner }: StatementOf<"deleteStorageGroup">,
    dialect: Dialect,
  ): Promise<number> {
    const { metaState, coordinator } = this.#cluster;
    const patterns = patternsOf(paths, dialect);
    await coordinator.catchUpMetaForWrite(); // or a group just created through another node would be missed
    const matched = new Set<string>();
    for (const pattern of patterns) {
      const found = metaState.storageGroupsNear(pattern.prefixPath).filter((name) => pattern.matches(splitPath(name)));
      if (found.length === 0 && !deleter.origin.request.retry)
        throw new RingtideError("STORAGE_GROUP_NOT_FOUND", `${pattern.path} is not a database`);
      for (const name of found.length === 0 ? [pattern.path] : found) matched.add(name);
    }
    const names = [...matched].sort();
    const hasOwner = owner !== undefined;
    const affected = await deleter.change({ kind: "deleteStorageGroups", paths: names, ...(hasOwner && { owner }) });
    await this.#dropsDone(names);
    if (hasOwner) await this.#inForce("the databases were deleted");
    return affected;
  }

  /** Waits until all data groups have dropped the series. Fails if that makes no progress for a while. */
  async #dropsDone(names: readonly string[]): Promise<void> {
    const { clock } = this.#options;
    const wanted = new Set(names);
    let left = names.length;
    let untilMs = clock.monotonicMs() + DROP_WAIT_MS;
    for (;;) {
      const now = this.#cluster.metaState.drops.filter(({ path }) => wanted.has(path)).length;
      if (now === 0) return;
      if (now < left) untilMs = clock.monotonicMs() + DROP_WAIT_MS;
      left = now;
      if (clock.monotonicMs() > untilMs)
        throw new RingtideError(
          "WRITE_TIMEOUT",
          `${names.length} databases were deleted; the series of ${left} of them are still being dropped in the background`,
        );
      await sleep(clock, DROP_POLL_MS);
    }
  }
}
