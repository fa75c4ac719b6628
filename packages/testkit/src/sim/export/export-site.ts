import { operate, type Session } from "@ringtide/client";
import { hasCode, parseAddress } from "@ringtide/common";
import { Collector, SyncTool, type SyncToolSettings } from "@ringtide/export";
import type { OperatorCommand } from "@ringtide/proto";
import type { Machine, Process } from "../../ports/world.ts";
import { writeOwnerFiles } from "../plain-cluster.ts";
import { SimCluster, type SimClusterOptions } from "../sim-cluster.ts";
import { clientAddress } from "../sim-config.ts";
import type { SimNode } from "../sim-node.ts";
import { SimStore } from "../sim-store.ts";
import type { TableRows } from "./table-reader.ts";

export const LAKE = "s3://lake";
const COLLECTOR_PORT = 8888;
const MICROS_IN_MS = 1000n;
const NEVER = new AbortController().signal;

/** A cluster with a collector on each node's machine, two machines for SyncTools, and a store. */
export class ExportSite {
  readonly cluster: SimCluster;
  readonly store: SimStore;
  readonly toolMachines: readonly Machine[];
  /** Read at each start of a SyncTool. */
  settings: Partial<SyncToolSettings> = {};
  readonly #collectors = new Map<SimNode, Collector>();
  readonly #operator: Process;

  constructor(options: SimClusterOptions) {
    this.cluster = new SimCluster({ ...options, isSupervised: true });
    this.store = new SimStore(this.cluster.world);
    this.toolMachines = ["tool1", "tool2"].map((name) => this.cluster.world.addMachine(name));
    this.#operator = this.cluster.addClientProcess();
  }

  /** Total bytes sent by the current collectors. */
  get sentBytes(): number {
    return this.#collectors.values().reduce((bytes, { status }) => bytes + status.sentBytes, 0);
  }

  /** Starts a machine with an empty disk. Its node joins the cluster. */
  join(node: SimNode, how: { readonly replace: boolean }): void {
    node.machine.killBeside();
    node.renew(how);
    node.start();
  }

  /** Starts the collectors that are not running, as their supervisor would. */
  startCollectors(): void {
    for (const node of this.cluster.nodes)
      if (node.machine.beside === undefined && node.state !== "off") this.startCollector(node);
  }

  startCollector(node: SimNode): void {
    const process = node.machine.startBeside();
    const collector = new Collector(
      { ...process, netToNode: () => process.net },
      {
        endpoint: { host: node.name, port: COLLECTOR_PORT },
        nodes: [{ data: "/data", links: "/data/export/links" }],
        ...{ packBytes: 200, unwrittenBytes: 64 * 1024 * 1024, requestTimeoutMs: 20_000 },
      },
    );
    this.#collectors.set(node, collector);
    writeOwnerFiles(process, node)
      .then(() => collector.run(NEVER))
      .catch((error: unknown) => {
        if (!hasCode(error, "DISK_FULL", "DISK_IO", "DISK_NOT_FOUND")) throw error;
        if (node.machine.beside === process) node.machine.killBeside();
      });
  }

  /** Starts a SyncTool unless it is already running. It exits after `stop` has aborted. */
  startTool(position: number, stop: AbortSignal = NEVER): void {
    const machine = this.toolMachines[position];
    if (machine === undefined || machine.process !== undefined) return;
    const process = machine.start();
    const tool = new SyncTool(
      { ...process, openStore: async (url) => this.store.open(url, process) },
      {
        ...{ address: `${machine.name}:8848`, credentials: () => undefined, workDirectory: "/work" },
        nodes: this.cluster.nodes.map(({ name }) => parseAddress(clientAddress(name))),
        ...{ destinations: [LAKE], defaultStore: "file://", keepRemovedMs: 7 * 24 * 3_600_000 },
        ...{ commitIntervalMs: 2000, commitBytes: 1024 * 1024, groupValues: 200 },
        ...this.settings,
      },
    );
    void tool.run(stop).then(() => machine.kill());
  }

  /** Sends an operator's export command to a running node. Await it through `runFor`, or from within the run. */
  ask<T>(command: OperatorCommand, as: { user?: string; password?: string } = {}): Promise<T> {
    const node = this.cluster.nodes.find(({ state }) => state === "runs")?.name ?? "";
    return operate<T>(parseAddress(clientAddress(node)), command, { net: this.#operator.net, ...as });
  }
}

/** Returns the cluster's rows below a path. */
export async function rowsOfCluster(session: Session, path: string): Promise<TableRows> {
  const result = await session.execute(`SELECT * FROM ${path}.** ALIGN BY DEVICE`);
  const names = result.columns.slice(1).map(({ name }) => name);
  const rows = (await result.toArray()).map(({ time, values: [device, ...values] }) => {
    const texts = names.flatMap((name, i) => (values[i] === null ? [] : [`${name}=${values[i]}`]));
    return [`${device} ${BigInt(time ?? 0) * MICROS_IN_MS}`, texts.sort().join(" ")] as const;
  });
  return new Map(rows);
}
