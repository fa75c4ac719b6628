/* Statements about the cluster, its nodes, sessions and running queries. */

import { RingtideError } from "@ringtide/common";
import { plainNote } from "@ringtide/query";
import { killQueries, showAllQueries } from "../admin/all-queries.ts";
import { showCluster, showRegions, showSession } from "../admin/cluster-shows.ts";
import { setMode } from "../admin/mode.ts";
import { showUsage } from "../admin/usage.ts";
import { type Extension, showExtensions } from "../extensions.ts";
import { showDataNodes, showReloaded, showVersion } from "../show-rows.ts";
import {
  done,
  type Entries,
  type Entry,
  type Execution,
  noPrivilege,
  numbered,
  privilege,
  read,
  shown,
} from "./entry.ts";

function extensions({ kind }: { readonly kind: Extension }, { session }: Execution) {
  return shown(showExtensions(kind, session.dialect.lists));
}

/** For statements that store nothing. They bypass the limits, so that a user who has reached them can kill a query. */
function control<S>(needs: Entry<S>["needs"], execute: Entry<S>["execute"]): Entry<S> {
  return { needs, effect: "admin", audit: undefined, bypassesLimits: true, execute };
}

export const CLUSTER_STATEMENTS = {
  showVersion: read(noPrivilege, (_, { session }) => shown(showVersion(session.dialect))),
  // Clients need the addresses of the nodes.
  showDataNodes: read(noPrivilege, async (_, { session, cluster }) =>
    shown(showDataNodes(await cluster.clusterStatus(), session.dialect.lists)),
  ),
  // These two reveal nothing about data.
  showFunctions: read(noPrivilege, extensions),
  showTriggers: read(noPrivilege, extensions),
  showCluster: read(privilege("MONITOR"), async (statement, execution) =>
    shown(await showCluster(statement, execution)),
  ),
  showRegions: read(privilege("MONITOR"), async (statement, { cluster }) =>
    shown(await showRegions(statement, cluster)),
  ),
  // Without MONITOR, users see the storage groups that they may read entirely.
  showUsage: read(noPrivilege, async (statement, execution) => shown(await showUsage(statement, execution))),
  showSession: read(noPrivilege, async (statement, execution) => shown(await showSession(statement, execution))),
  showQueries: read(privilege("MONITOR"), async (_, { session, cluster, queries, now }) =>
    shown(session.dialect.lists.isLater ? await showAllQueries(cluster, {}, now) : queries.running.show()),
  ),
  showAllQueries: read(privilege("MONITOR"), async (statement, { cluster, now }) =>
    shown(await showAllQueries(cluster, statement, now)),
  ),
  showQueryMemory: read(privilege("MONITOR"), (_, { queries }) => shown(queries.running.show({ hasMemory: true }))),

  useTreeModel: control(noPrivilege, () => done()),
  snapshotSchema: control(privilege("MAINTAIN"), () => done()),
  killQueries: control(privilege("MAINTAIN"), async ({ id }, { cluster }) => ({
    kind: "done",
    redirect: undefined,
    ...(await killQueries(cluster, id)),
  })),
  killQuery: control(privilege("MAINTAIN"), ({ id }, { queries }) => done(queries.running.kill(id))),
  setTracing: control(privilege("MAINTAIN"), ({ on }, { queries }) => {
    queries.traces = on;
    const notes = on ? [plainNote("this node logs its queries until TRACING OFF, or until it stops")] : [];
    return { kind: "done", affected: 0, redirect: undefined, notes };
  }),
  clearCache: control(privilege("MAINTAIN"), (_, { cluster }) => {
    cluster.clearCaches();
    return done();
  }),
  flush: {
    needs: privilege("MAINTAIN"),
    effect: "admin",
    audit: undefined,
    execute: numbered(async (statement, _, { writes }) => {
      await writes.flush(statement.storageGroups);
      return {};
    }),
  },
  merge: {
    needs: privilege("MAINTAIN"),
    effect: "admin",
    audit: undefined,
    execute: numbered(async ({ all }, _, { cluster }) => {
      await cluster.data.compactFiles(all);
      return {};
    }),
  },
  setMode: {
    needs: privilege("MAINTAIN"),
    effect: "admin",
    audit: "order",
    execute: numbered(async (statement, request, { cluster }) => ({
      affected: await setMode(cluster, request, statement),
    })),
  },
  loadConfiguration: {
    needs: privilege("MAINTAIN"),
    effect: "admin",
    audit: "order",
    bypassesLimits: true,
    execute: ({ isForAll }, { session, cluster, loadConfiguration }) => {
      if (isForAll && cluster.metaState.members.length > 1)
        throw new RingtideError("UNSUPPORTED", "ON CLUSTER is not supported: send LOAD CONFIGURATION to each node");
      const changed = loadConfiguration();
      return session.dialect.lists.hasReloadedKeys ? shown(showReloaded(changed)) : done(changed.length);
    },
  },
} satisfies Partial<Entries>;
