import { isIPv6 } from "node:net";
import { hasCode, RingtideError } from "../errors.ts";
import type { Address } from "../ports/index.ts";
import { readConfigFiles } from "./config-files.ts";

const DEFAULT_PORT = 55560;

/** The yargs flags that select the nodes that a tool connects to. */
export const NODE_FLAGS = {
  host: {
    alias: "h",
    type: "string",
    describe: "node to connect to. With a list (HOST,HOST:PORT), the first reachable node is used",
  },
  port: { alias: "p", type: "number", describe: `client port (default ${DEFAULT_PORT})` },
  conf: {
    alias: "c",
    type: "string",
    describe: "configuration directory; without -h and -p, connect to its node, then to its seed_nodes (default conf)",
  },
} as const;

interface NodeValues {
  readonly host?: string | undefined;
  readonly port?: number | undefined;
  readonly conf?: string | undefined;
}

/** Returns the nodes that the flags select, in the order in which to try them. */
export function nodesToAsk({ host, port, conf }: NodeValues): readonly Address[] {
  if (port !== undefined && !isPort(port)) throw new RingtideError("CONFIG_INVALID_VALUE", "--port must be 1 to 65535");
  if (host === undefined && port === undefined) return configuredNodes(conf);
  const usual = port ?? DEFAULT_PORT;
  return (host ?? "127.0.0.1").split(",").map((text) => readNode(text.trim(), usual));
}

function isPort(port: number): boolean {
  return Number.isInteger(port) && port >= 1 && port <= 65_535;
}

function readNode(text: string, usualPort: number): Address {
  if (isIPv6(text)) return { host: text, port: usualPort };
  const [, bracketed, name, port] = /^(?:\[([^\]]+)\]|([^:[\]\s]+))(?::(\d{1,5}))?$/.exec(text) ?? [];
  const host = bracketed ?? name;
  const at = port === undefined ? usualPort : Number(port);
  if (host === undefined || !isPort(at))
    throw new RingtideError("CONFIG_INVALID_VALUE", `--host: '${text}' is not HOST or HOST:PORT`);
  return { host, port: at };
}

/**
 * Returns the configured node, followed by the other seeds. Without a configuration, returns the default local address.
 */
function configuredNodes(directory: string | undefined): readonly Address[] {
  try {
    const { clusterRpcIp, clusterRpcPort, seedNodes } = readConfigFiles({
      directory: directory ?? "conf",
      flags: {},
    }).config;
    const own = { host: clusterRpcIp, port: clusterRpcPort };
    const seeds = seedNodes.map(({ host, clientPort }) => ({ host, port: clientPort }));
    return [own, ...seeds.filter(({ host, port }) => host !== own.host || port !== own.port)];
  } catch (error) {
    if (directory !== undefined) throw error;
    return [{ host: "127.0.0.1", port: DEFAULT_PORT }];
  }
}

/**
 * Tries the nodes one at a time until one is reachable. The request never runs twice, because an unreachable node has
 * not started it. `note` receives a message for the user at each failover.
 */
export async function askInTurn<T>(
  nodes: readonly Address[],
  note: (line: string) => void,
  ask: (node: Address) => Promise<T>,
): Promise<T> {
  for (const [i, node] of nodes.entries()) {
    const next = nodes[i + 1];
    if (next === undefined) return ask(node);
    try {
      return await ask(node);
    } catch (error) {
      if (!hasCode(error, "NET_UNREACHABLE", "SHUTTING_DOWN")) throw error;
      note(`${node.host}:${node.port} is down; trying ${next.host}:${next.port}`);
    }
  }
  throw new RingtideError("INTERNAL", "no node to connect to");
}
