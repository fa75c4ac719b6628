import { once } from "node:events";
import { createServer } from "node:net";
import { networkInterfaces } from "node:os";
import {
  bindHostOf,
  CLUSTER_KEYS,
  type Config,
  isHost,
  isUnspecified,
  loadConfig,
  parseSeed,
  RingtideError,
  seedText,
} from "@ringtide/common";
import { listenWhenFree } from "@ringtide/rpc";
import { CONF, invalid } from "./system.ts";

/* The configuration that `setup.sh node` writes. */

export const CLUSTER_FILE = `${CONF}/ringtide-cluster.properties`;
export const ENGINE_FILE = `${CONF}/ringtide-engine.properties`;

export type Keys = Readonly<Record<string, string>>;

/** Returns the keys that differ from the defaults, except for a new `internal_secret`. */
export function keysOf(address: string, join: string | undefined, set: readonly string[]): Keys {
  if (!isHost(address) || isUnspecified(address))
    throw invalid(`'${address}' is not an address or host name of this machine, which has ${ownAddresses()}`);
  const given = set.map((pair) => {
    const [, key, value = ""] = /^(\w+)=(.*)$/.exec(pair) ?? [];
    if (key === undefined) throw invalid(`--set ${pair}: expected KEY=VALUE`);
    if (["cluster_rpc_ip", "seed_nodes"].includes(key)) throw invalid(`--set ${key}: use ADDRESS and --join instead`);
    return [key, value] as const;
  });
  const seed_nodes = join === undefined ? "self" : seedOf(join);
  return { cluster_rpc_ip: address, seed_nodes, influx_port: "8086", mqtt_port: "1883", ...Object.fromEntries(given) };
}

function seedOf(join: string): string {
  const seed = isHost(join) ? { host: join, metaPort: 9003, dataPort: 40010, clientPort: 55560 } : parseSeed(join);
  if (seed === undefined) throw invalid(`--join ${join}: expected HOST, or HOST:META_PORT:DATA_PORT:CLIENT_PORT`);
  return seedText(seed);
}

/** Returns what the node will read from the files. Throws if a key is unknown or has an invalid value. */
export function configOf(keys: Keys): Config {
  const files = { clusterText: "", engineText: "", clusterFile: CLUSTER_FILE, engineFile: ENGINE_FILE };
  // This error names the flag, and not the line of a file that does not exist yet.
  loadConfig({ ...files, flags: keys });
  const [clusterText = "", engineText = ""] = filesOf(keys).map(([, text]) => text);
  return loadConfig({ ...files, clusterText, engineText, flags: {} }).config;
}

/** Returns the path and the text of both configuration files. */
export function filesOf(keys: Keys): readonly (readonly [path: string, text: string])[] {
  const fileOf = (key: string) => (Object.hasOwn(CLUSTER_KEYS, key) ? CLUSTER_FILE : ENGINE_FILE);
  const header = "# docs/configuration.md lists all keys. After a change, run: systemctl restart ringtide\n";
  return [CLUSTER_FILE, ENGINE_FILE].map((file) => {
    const own = Object.entries(keys).filter(([key]) => fileOf(key) === file);
    return [file, header + own.map(([key, value]) => `${key}=${value}\n`).join("")];
  });
}

/** The ports that the node opens, by key. 0 stands for a disabled one. */
function portsOf(config: Config): Readonly<Record<string, readonly number[]>> {
  return {
    internal_meta_port: [config.internalMetaPort, config.internalMetaPort + 1],
    internal_data_port: [config.internalDataPort, config.internalDataPort + 1],
    cluster_rpc_port: [config.clusterRpcPort],
    rpc_port: [config.rpcPort],
    http_port: [config.httpPort],
    influx_port: [config.influxPort],
    mqtt_port: [config.mqttPort],
    sync_server_port: [config.isSyncEnable ? config.syncServerPort : 0],
  };
}

/** Whether the service's user needs a capability to open one of the ports. */
export function hasPrivilegedPort(config: Config): boolean {
  return Object.values(portsOf(config))
    .flat()
    .some((port) => port > 0 && port < 1024);
}

/** A node would only log that one of its optional ports is in use, and run without it. */
export async function requirePorts(config: Config): Promise<void> {
  const host = bindHostOf(config);
  for (const [key, numbers] of Object.entries(portsOf(config)))
    for (const port of numbers) {
      const server = createServer();
      const onWait = (message: string): void => void process.stderr.write(`${message}\n`);
      await listenWhenFree(server, { host, port }, onWait).catch((error: RingtideError) => {
        if (error.details["isOutgoing"] === true) throw new RingtideError("SETUP_FAILED", error.message);
        throw error.code === "ADDRESS_IN_USE"
          ? new RingtideError(
              "SETUP_FAILED",
              `another program listens on port ${port}: stop it, or choose another port with --set ${key}=PORT`,
            )
          : invalid(
              `cannot listen on ${host} (${String(error.details["errno"])}). This machine has the addresses ${ownAddresses()}`,
            );
      });
      await once(server.close(), "close");
    }
}

function ownAddresses(): string {
  const all = Object.values(networkInterfaces()).flatMap((list) => list ?? []);
  return all.flatMap(({ family, address }) => (family === "IPv4" ? [address] : [])).join(", ");
}
