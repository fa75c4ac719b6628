import { hostname } from "node:os";
import { addressText, type Logger, type Net, nullLogger } from "@ringtide/common";
import { createDisk, holdingClock, systemRandom } from "@ringtide/common/node";
import { Collector, SyncTool, type SyncToolSettings } from "@ringtide/export";
import { openStore } from "@ringtide/object-store";
import { netToNode, netWith } from "@ringtide/program";
import type { Cluster } from "./cluster.ts";

/* The collector and the SyncTool that export-parquet.sh runs in its own process. */

/** Distinguishes this program's SyncTool from a permanent one, in the cluster's list. */
export const TOOL_PREFIX = "export-parquet@";

const MIB = 1024 * 1024;
/** What a SyncTool derives from a `memory_limit_bytes` of 512 MiB, since this process shares a machine with a node. */
const MEMORY = { commitBytes: 64 * MIB, groupValues: 512 * 1024 };
/** A task that runs once does not wait for the commit interval. It only limits the pause between retries. */
const LONGEST_PAUSE_MS = 2000;
const COLLECTOR = { packBytes: MIB, unwrittenBytes: 64 * MIB, requestTimeoutMs: 20_000 };

export type OwnSettings = Pick<
  SyncToolSettings,
  "destinations" | "workDirectory" | "keepRemovedMs" | "single" | "tablePerMeasurement" | "exceedsOneTable"
>;

/** Creates both programs. `say` receives the SyncTool's warnings. */
export function createPrograms(
  cluster: Cluster,
  directories: readonly string[],
  own: OwnSettings,
  say: (line: string) => void,
) {
  const machine = { disk: createDisk(), clock: holdingClock, random: systemRandom };
  // The collector listens on a free loopback port without TLS, whatever the nodes and other collectors use.
  const plain = netWith(undefined);
  let endpoint: string | undefined;
  const net: Net = {
    listen: async (address, options) => {
      const listener = await plain.listen(address, options);
      endpoint = addressText(listener.address);
      return listener;
    },
    connect: (address, options) => (addressText(address) === endpoint ? plain : cluster.net).connect(address, options),
    resolves: (host) => plain.resolves(host),
  };
  const collector = new Collector(
    { ...machine, logger: nullLogger, net, netToNode },
    { ...COLLECTOR, endpoint: { host: "127.0.0.1", port: 0 }, nodes: directories.map((data) => ({ data })) },
  );
  const tool = new SyncTool(
    { ...machine, logger: warningsTo(say), net, openStore: (url) => openStore(url, { ...machine, environment: {} }) },
    {
      ...{ ...MEMORY, ...own, defaultStore: "file://", commitIntervalMs: LONGEST_PAUSE_MS },
      ...{ address: `${TOOL_PREFIX}${hostname()}:${process.pid}`, nodes: cluster.nodes },
      credentials: () => cluster.credentials,
    },
  );
  return { collector, tool };
}

/** Prints warnings as sentences, without repeating one at each retry. Errors end the run, which reports them. */
function warningsTo(say: (line: string) => void): Logger {
  let last = "";
  return {
    ...nullLogger,
    warn(message, { reason, table } = {}) {
      const line = [message, reason, table].filter((part) => typeof part === "string").join(": ");
      if (line !== last) say(`warning: ${line}`);
      last = line;
    },
  };
}
