import type { ApplyOutcome } from "@ringtide/engine";
import type { SavedDashboard } from "@ringtide/proto";
import * as v from "valibot";
import { COUNT, fields, ifValid, listOf, NAME, ofKind } from "../base/command-schema.ts";
import { type Access, ROOT_USER } from "./access.ts";
import { checkedDashboard, dashboardBytes } from "./dashboard-format.ts";
import type { MetaPart } from "./part.ts";

/** These limits bound the state that each node holds in memory. They decide outcomes, so all nodes must agree on them. */
const CLUSTER_LIMIT = { holder: "the cluster", count: 200, kiB: 2048 };
/** Any user may create dashboards, so only root may use all the room. */
const USER_LIMIT = { holder: "a user", count: 50, kiB: 512 };

const TARGET = { id: v.pipe(v.string(), v.regex(/^[\w-]{1,40}$/)), revision: COUNT, user: v.string() };
// With the default, `checkedDashboard` also reports a missing dashboard.
const DASHBOARD = v.optional(v.pipe(v.unknown(), v.transform(checkedDashboard)), null);
const SAVE_COMMAND = ofKind("saveDashboard", {
  ...TARGET,
  atMs: v.number(),
  dashboard: DASHBOARD,
  /** Requires the feature `sqlVersions`. */
  sqlVersion: ifValid(COUNT),
});
type SaveCommand = v.InferOutput<typeof SAVE_COMMAND>;

/** Requires the feature `sqlVersions`. Replaces panels that have no version. `affected` is the new revision, or else 0. */
const REWRITE_COMMAND = ofKind("rewriteDashboard", {
  id: TARGET.id,
  revision: COUNT,
  sqlVersion: COUNT,
  dashboard: DASHBOARD,
  changes: listOf(fields({ panel: COUNT, change: NAME })),
});
type RewriteCommand = v.InferOutput<typeof REWRITE_COMMAND>;

/** Requires the feature `dashboards`. After a save, `affected` is the dashboard's revision. */
export const DASHBOARD_COMMAND = v.variant("kind", [SAVE_COMMAND, ofKind("deleteDashboard", TARGET), REWRITE_COMMAND]);
export type DashboardCommand = v.InferOutput<typeof DASHBOARD_COMMAND>;

/** Throws DASHBOARD_INVALID if only the dashboard itself is invalid. */
export function readDashboardCommand(request: object): DashboardCommand | undefined {
  const result = v.safeParse(DASHBOARD_COMMAND, request, { abortEarly: true });
  return result.success ? result.output : undefined;
}

interface StoredDashboards {
  /** Absent until the first one is saved. */
  readonly dashboards?: { readonly lastRevision: number; readonly list: readonly SavedDashboard[] };
}

/** The console's dashboards. Their statements are only text here: the server checks them whenever it runs one. */
export class Dashboards implements MetaPart<DashboardCommand, StoredDashboards> {
  readonly #access: Access;
  #list: readonly SavedDashboard[] = [];
  /** Shared by all dashboards, so that one that is deleted and created again repeats no revision. */
  #lastRevision = 0;

  constructor(access: Access) {
    this.#access = access;
  }

  get list(): readonly SavedDashboard[] {
    return this.#list;
  }

  find(id: unknown): SavedDashboard | undefined {
    return this.#list.find((saved) => saved.id === id);
  }

  mayChange(user: string, { owner }: SavedDashboard): boolean {
    return user === owner || user === ROOT_USER || this.#access.may(user, "MAINTAIN", undefined);
  }

  execute(command: DashboardCommand): ApplyOutcome {
    if (command.kind === "rewriteDashboard") return this.#rewrite(command);
    const { id, user, revision } = command;
    const old = this.find(id);
    if (!this.#access.hasUser(user) || (old !== undefined && !this.mayChange(user, old))) {
      const message = "only its owner and users with the privilege MAINTAIN may change a dashboard: save a copy";
      return { ok: false, code: "NO_PERMISSION", message };
    }
    const isSave = command.kind === "saveDashboard";
    // A retry has an outdated revision, but overwrites nothing.
    if (isSave && old !== undefined && isSame(old, command)) return { ok: true, affected: old.revision };
    if (old !== undefined && old.revision !== revision) {
      const message = `user ${old.changedBy} has changed the dashboard since you opened it`;
      return { ok: false, code: "DASHBOARD_CONFLICT", message };
    }
    if (isSave) return this.#save(command, old);
    this.#list = this.#list.filter((saved) => saved !== old);
    return { ok: true, affected: old === undefined ? 0 : 1 };
  }

  /** A new revision keeps a browser from saving the former texts. The limits on size do not apply. */
  #rewrite({ id, revision, sqlVersion, dashboard, changes }: RewriteCommand): ApplyOutcome {
    const old = this.find(id);
    if (old?.revision !== revision || old.sqlVersion !== undefined) return { ok: true, affected: 0 };
    const next = JSON.stringify(old.dashboard) === JSON.stringify(dashboard) ? revision : ++this.#lastRevision;
    const rewritten = { ...old, revision: next, dashboard, sqlVersion, ...(changes.length > 0 && { changes }) };
    this.#list = this.#list.map((saved) => (saved === old ? rewritten : saved));
    return { ok: true, affected: next };
  }

  #save(command: SaveCommand, old: SavedDashboard | undefined): ApplyOutcome {
    const { id, revision, user, atMs, dashboard, sqlVersion } = command;
    if (old === undefined && revision !== 0)
      return { ok: false, code: "DASHBOARD_NOT_FOUND", message: "the dashboard was deleted after you opened it" };
    const owner = old?.owner ?? user;
    const saved = {
      id,
      revision: this.#lastRevision + 1,
      owner,
      changedBy: user,
      changedMs: atMs,
      dashboard,
      ...(sqlVersion !== undefined && { sqlVersion }),
    };
    const list = [...this.#list.filter((other) => other !== old), saved];
    const owned = list.filter((other) => other.owner === owner);
    const { name } = dashboard;
    if (name !== old?.dashboard.name && owned.some((other) => other !== saved && other.dashboard.name === name)) {
      const message = `user ${owner} already has a dashboard named '${name}': choose another name`;
      return { ok: false, code: "DASHBOARD_EXISTS", message };
    }
    const refusal = overLimit(list, CLUSTER_LIMIT) ?? (owner === ROOT_USER ? undefined : overLimit(owned, USER_LIMIT));
    if (refusal !== undefined) return refusal;
    this.#list = list;
    this.#lastRevision = saved.revision;
    return { ok: true, affected: saved.revision };
  }

  /** Wall screens keep their dashboards, and a later user of the same name does not inherit them. */
  userDropped(user: string): void {
    this.#list = this.#list.map((saved) => (saved.owner === user ? { ...saved, owner: ROOT_USER } : saved));
  }

  store(): StoredDashboards {
    return this.#lastRevision === 0 ? {} : { dashboards: { lastRevision: this.#lastRevision, list: this.#list } };
  }

  restore({ dashboards }: StoredDashboards): void {
    this.#list = dashboards?.list ?? [];
    this.#lastRevision = dashboards?.lastRevision ?? 0;
  }
}

/** Saving an unchanged dashboard confirms its `changes`. */
function isSame(old: SavedDashboard, { dashboard, sqlVersion }: SaveCommand): boolean {
  if (old.changes !== undefined || old.sqlVersion !== sqlVersion) return false;
  return JSON.stringify(old.dashboard) === JSON.stringify(dashboard);
}

function overLimit(
  list: readonly SavedDashboard[],
  { holder, count, kiB }: typeof USER_LIMIT,
): ApplyOutcome | undefined {
  const bytes = list.reduce((sum, { dashboard }) => sum + dashboardBytes(dashboard), 0);
  if (list.length <= count && bytes <= kiB * 1024) return undefined;
  const message = `${holder} can have at most ${count} dashboards, with ${kiB} KiB in total: delete some`;
  return { ok: false, code: "DASHBOARD_LIMIT", message };
}
