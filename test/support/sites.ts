import { addressOf, type LocalClusterState } from "@ringtide/cli";
import { connect } from "@ringtide/client";
import type { SyncWriter } from "../robustness/support/sync-writer.ts";
import { rpcAddresses } from "./cluster.ts";
import { Link, type LinkOptions } from "./link.ts";
import { type Finished, Script } from "./scripts.ts";

/** The source address of connections through the link. If the target allows only it, nothing bypasses the link. */
export const LINK_ADDRESS = "127.0.0.2";
/** The path in the target cluster under which the synced rows are stored. */
export const TARGET = "root.far";

/** A source cluster with sync clients, linked to a target cluster that allows `LINK_ADDRESS`. */
export class Sites {
  /** Reassign this after adding or removing nodes. */
  source: LocalClusterState;
  readonly target: LocalClusterState;
  readonly link: Link;
  readonly #senders = new Map<number, Script>();

  private constructor(source: LocalClusterState, target: LocalClusterState, link: Link) {
    this.source = source;
    this.target = target;
    this.link = link;
  }

  static async between(
    source: LocalClusterState,
    target: LocalClusterState,
    options: LinkOptions = {},
  ): Promise<Sites> {
    const endpoints = target.nodes.map(({ sync = "" }) => addressOf(sync).port);
    return new Sites(source, target, await Link.to(endpoints, { ...options, localAddress: LINK_ADDRESS }));
  }

  #flags(node: number): string[] {
    const directory = this.source.nodes.find(({ number }) => number === node)?.dataDirectory ?? "";
    const address = ["--server_ip", "127.0.0.1", "--server_port", String(this.link.port), "--target_path", TARGET];
    return ["--home", this.source.directory, "--data_dirs", directory, ...address];
  }

  startSender(node: number, periodSeconds: number): Script {
    const flags = [...this.#flags(node), "--sync_period_in_second", String(periodSeconds)];
    const sender = new Script("start-sync-client.sh", flags);
    this.#senders.set(node, sender);
    return sender;
  }

  async killSender(node: number): Promise<void> {
    await this.#senders.get(node)?.end();
  }

  /** Runs the sync client of a node to completion. */
  run(node: number, ...flags: string[]): Promise<Finished> {
    return new Script("start-sync-client.sh", [...this.#flags(node), ...flags]).finished();
  }

  /** Compares the row counts of both clusters with the writers' records. Returns the first difference, or "". */
  async missing(writers: readonly SyncWriter[]): Promise<string> {
    for (const { device, rows } of writers) {
      const here = await countAt(this.source, device);
      const there = await countAt(this.target, device.replace("root", TARGET));
      if (here !== rows || there !== rows)
        return `${device} should have ${rows} rows, the edge has ${here}, the centre ${there}`;
    }
    return "";
  }

  async end(): Promise<void> {
    for (const sender of this.#senders.values()) await sender.end();
    await this.link.close();
  }
}

async function countAt(cluster: LocalClusterState, path: string): Promise<number> {
  const session = await connect({ addresses: rpcAddresses(cluster) });
  try {
    const rows = await (await session.execute(`SELECT count(s0) FROM ${path}`)).toArray();
    return Number(rows[0]?.values[0] ?? 0);
  } finally {
    await session.close();
  }
}
