/* What the console learns about its login. Every open tab polls this, so it does not depend on other nodes. */

import type { EndpointAddresses, NodeRecord, RunningCluster } from "@ringtide/cluster";
import { type NodeId, sleep, VERSION } from "@ringtide/common";
import type { ConsoleAddresses, ConsoleAlerts, ConsolePort, ConsoleSession } from "@ringtide/proto";
import type { Principal } from "@ringtide/session";
import type { Serving } from "../readiness.ts";

const PORTS: readonly ConsolePort[] = ["client", "iotdb", "http", "influx", "mqtt"];
/** How often the addresses are refreshed while a console is open. They change only when a node restarts. */
const REFRESH_MS = 60_000;
/** The same while the addresses of a member are unknown. */
const RETRY_MS = 5000;
/** How long the first response waits for the addresses, so that the page can offer the other nodes from the start. */
const FIRST_WAIT_MS = 300;

function alertsOf({ cluster, sessions }: Serving, principal: Principal, mayMonitor: boolean): ConsoleAlerts {
  const mayCreate = sessions.may(principal, [{ privilege: "CREATE_CONTINUOUS_QUERY" }]);
  const mayDrop = sessions.may(principal, [{ privilege: "DROP_CONTINUOUS_QUERY" }]);
  const status = mayCreate ? sessions.alerts.receiversStatus() : undefined;
  const details = mayMonitor ? status : undefined;
  return {
    mayCreate,
    mayDrop,
    isAnyFiring:
      mayMonitor &&
      cluster.metaState.alertRules.some(({ alert }) => alert.episodes.some(({ end }) => end === undefined)),
    receivers: status?.names ?? [],
    receiversFile: details?.file,
    receiversError: details?.error,
  };
}

export class SessionReports {
  /** The ports that each member had open when it last responded. */
  #ports = new Map<NodeId, EndpointAddresses>();
  #askedMs = Number.NEGATIVE_INFINITY;

  async of(serving: Serving, principal: Principal, isTls: boolean): Promise<ConsoleSession> {
    const { cluster, sessions, config } = serving;
    await this.#refreshIfDue(serving);
    const monitor = sessions.may(principal, [{ privilege: "MONITOR" }]);
    const nodes = cluster.members.map((member) => this.#addressesOf(cluster, member));
    const login = {
      user: principal.name,
      hasPassword: principal.credential !== undefined,
      may: { monitor, listQueries: monitor, cancelQueries: sessions.may(principal, [{ privilege: "MAINTAIN" }]) },
      clusterName: cluster.record.clusterName,
      node: cluster.self,
      precision: cluster.record.precision,
      nodes,
      // With tls=optional, the ports accept both, and the browser stays with what works for it.
      tlsPorts: config.tls === "required" || isTls ? PORTS : [],
      alerts: alertsOf(serving, principal, monitor),
    };
    return { release: VERSION, login };
  }

  #addressesOf({ peers }: RunningCluster, { id: node, isLeaving }: NodeRecord): ConsoleAddresses {
    const isReached = peers.reaches(node, "meta") || peers.reaches(node, "data");
    const state = !isReached ? "down" : isLeaving === true ? "leaving" : "up";
    const open = Object.entries(this.#ports.get(node) ?? {});
    return { node, state, ports: Object.fromEntries(open.filter(([name]) => PORTS.some((port) => port === name))) };
  }

  async #refreshIfDue({ cluster, clock }: Serving): Promise<void> {
    const isFirst = this.#ports.size === 0;
    const isComplete = cluster.members.every(({ id }) => this.#ports.has(id));
    if (clock.monotonicMs() - this.#askedMs < (isComplete ? REFRESH_MS : RETRY_MS)) return;
    this.#askedMs = clock.monotonicMs();
    this.#ports.set(cluster.self, cluster.localStatus().doors ?? {});
    const refreshed = this.#refresh(cluster);
    if (isFirst) await Promise.race([refreshed, sleep(clock, FIRST_WAIT_MS)]);
  }

  /** Never rejects: a node that does not respond has no status. */
  async #refresh(cluster: RunningCluster): Promise<void> {
    const ports = new Map<NodeId, EndpointAddresses>();
    for (const [node, status] of await cluster.clusterStatus()) {
      const open = status === undefined ? this.#ports.get(node) : (status.doors ?? {});
      if (open !== undefined) ports.set(node, open);
    }
    this.#ports = ports;
  }
}
