import { ClusterNode, type ClusterOptions, type RunningCluster } from "@ringtide/cluster";
import { bindHostOf, memoryShares, RingtideError } from "@ringtide/common";
import { absolutePath, zstdCompression } from "@ringtide/common/node";
import { influxqlTranslator } from "@ringtide/influxql";
import { FragmentMemory } from "@ringtide/query";
import { NodeReceivers, SessionService, type SessionServiceOptions } from "@ringtide/session";
import { Endpoints } from "./endpoints/endpoints.ts";
import { setFirstPassword } from "./first-password.ts";
import { WriteCheck } from "./health/write-check.ts";
import { NodeMetrics } from "./monitoring/node-metrics.ts";
import { measuredScans } from "./monitoring/scan-metrics.ts";
import { NameWait } from "./name-wait.ts";
import { type NodeOptions, ownMachineOf } from "./node-options.ts";
import { rewriteStatementsTask } from "./operator/statement-upgrade.ts";
import { clusterLimits, clusterOptions, sessionLimits } from "./options.ts";
import { Readiness } from "./readiness.ts";

/** A complete node. This class wires together the cluster, the sessions and the listeners. */
export class Node {
  readonly cluster: RunningCluster;
  readonly sessions: SessionService;
  /** The memory that queries hold on this node. */
  readonly queryMemory: Pick<FragmentMemory, "usedBytes">;
  readonly #stop: () => Promise<void>;

  private constructor(
    cluster: RunningCluster,
    sessions: SessionService,
    queryMemory: FragmentMemory,
    stop: () => Promise<void>,
  ) {
    this.cluster = cluster;
    this.sessions = sessions;
    this.queryMemory = queryMemory;
    this.#stop = stop;
  }

  /** Starts a node. Resolves once it serves clients. */
  static async start(options: NodeOptions): Promise<Node> {
    const { config, ports, signal, reload, compression = zstdCompression } = options;
    const queryMemory = new FragmentMemory(memoryShares(config).queryBytes);
    const scans = measuredScans(options.scans, options.ports.metrics);
    const readiness = new Readiness(ports.clock);
    const metrics = new NodeMetrics({ ...ports, config, queryMemory, readiness });
    const dataDirectory = absolutePath(config.dataDirs[0] ?? "data", options.home);
    const endpoints = new Endpoints(options, { net: ports.net, compression, readiness, metrics, dataDirectory });
    const names = new NameWait(options, readiness);
    let node: ClusterNode | undefined;
    let sessions: SessionService | undefined;
    const receivers = openReceivers(options, () => node?.cluster.time.nowMs ?? ports.clock.wallMs());
    /** Ends client calls first. The monitoring port stays open until the end. */
    const stop = async (graceMs: number) => {
      readiness.stops();
      await node?.cluster.drain();
      sessions?.subscriptions.stop();
      await endpoints.close("clients", graceMs);
      sessions?.shutdown();
      await node?.close();
      await endpoints.close("early", graceMs);
    };
    try {
      await names.until(bindHostOf(config));
      await endpoints.open("early");
      await names.until(config.clusterRpcIp);
      const reports = {
        endpointAddresses: () => endpoints.addresses,
        endpointsStatus: () => endpoints.status,
        history: () => endpoints.activity.history,
        alertReceivers: () => receivers.status(),
      };
      node = await ClusterNode.start(
        {
          ...clusterOptions({ ...options, scans }, queryMemory),
          ...waitReports(readiness, endpoints, names),
          ...reports,
        },
        signal,
      );
      const { cluster } = node;
      cluster.whileRunning({ tick: () => endpoints.activity.tick(() => cluster.localStatus().diskFreeBytes) });
      names.end();
      readiness.waitsFor(undefined);
      readiness.waitsBecause(undefined);
      await setFirstPassword(cluster, options, readiness);
      reload?.follow((now) => cluster.changeLimits(clusterLimits(now, options.heapLimitBytes)));
      sessions = openSessions(options, cluster, receivers, endpoints, await options.issueOwnerKey?.());
      const writes = new WriteCheck(cluster, ports.clock, config);
      cluster.whileRunning(writes);
      cluster.whileLeading(rewriteStatementsTask(cluster, ports));
      readiness.serves({
        ...ports,
        cluster,
        sessions,
        config,
        settings: () => reload?.settings ?? [],
        writeProblem: () => writes.problem(),
      });
      await endpoints.open("clients");
      return new Node(node.cluster, sessions, queryMemory, () => stop(config.shutdownGraceMs));
    } catch (error) {
      await stop(0);
      throw names.explain(error);
    }
  }

  close(): Promise<void> {
    return this.#stop();
  }
}

/** While the start waits for other nodes, the client ports are open, so that nodetool can show the reason. */
function waitReports(
  readiness: Readiness,
  endpoints: Endpoints,
  names: NameWait,
): Required<Pick<ClusterOptions, "onWait" | "onVersionWait" | "unresolvedOf">> {
  return {
    async onWait(wait) {
      readiness.waitsFor(wait);
      await endpoints.open("clients");
      await names.unresolvedOf(wait.missing);
    },
    async onVersionWait(reason) {
      readiness.waitsFor(undefined);
      readiness.waitsBecause(reason);
      await endpoints.open("clients");
    },
    unresolvedOf: (seeds) => names.unresolvedOf(seeds),
  };
}

function openReceivers({ config, ports, http, mailer, receivers }: NodeOptions, nowMs: () => number): NodeReceivers {
  const requests = ports.metrics.counter({
    name: "ringtide_alert_requests_total",
    help: "Requests that send alerts, by `receiver` and `outcome`: `ok` or `failed`",
    labels: ["receiver", "outcome"],
  });
  return new NodeReceivers({
    http,
    mailer,
    retriesRecipients: true,
    logger: ports.logger,
    clock: ports.clock,
    clusterName: config.clusterName,
    nowMs,
    config: receivers,
    onDelivery: (receiver, { error }) => requests.add(1, { receiver, outcome: error === undefined ? "ok" : "failed" }),
  });
}

function openSessions(
  node: NodeOptions,
  cluster: RunningCluster,
  receivers: NodeReceivers,
  endpoints: Endpoints,
  ownerKey: string | undefined,
): SessionService {
  const { config, home, ports, parsing = ports.compute, passwords, audit, reload } = node;
  const options: SessionServiceOptions = {
    cluster,
    clock: ports.clock,
    random: ports.random,
    compute: parsing,
    logger: ports.logger,
    disk: ports.disk,
    schemaExportDirectory: absolutePath(
      config.schemaExportDir || `${config.dataDirs[0] ?? "data"}/schema-exports`,
      home,
    ),
    precision: cluster.record.precision,
    defaultZone: config.timeZone,
    defaultConsistency: config.consistencyLevel,
    queryMemoryBytes: config.queryMemoryBytes,
    allQueriesMemoryBytes: memoryShares(config).queryBytes,
    writesInFlightBytes: memoryShares(config).writesInFlightBytes,
    onShed: (protocol, reason, isOverloaded) => endpoints.countShed(protocol, reason, isOverloaded),
    ...sessionLimits(config),
    maxSessions: config.maxConcurrentClientNum,
    passwords,
    audit,
    ownerKey,
    needsPassword: config.needsPassword,
    ownHost: config.clusterRpcIp,
    isOwnMachine: ownMachineOf(node),
    receivers,
    translator: influxqlTranslator(cluster, ports.clock),
    loadConfiguration() {
      if (reload === undefined) throw new RingtideError("UNSUPPORTED", "this node has no configuration files");
      return reload.load();
    },
  };
  reload?.follow((now) => {
    const { perUser, ...others } = sessionLimits(now);
    Object.assign(options, others);
    Object.assign(options.perUser, perUser);
  });
  return new SessionService(options);
}
