import { resolve } from "node:path";
import { type Address, addressText, asRingtideError, type Net, nullLogger, RingtideError } from "@ringtide/common";
import { createMetrics, holdingClock, readPasswordFile, type SyncClientConfig } from "@ringtide/common/node";
import { KEEPALIVE_INTERVAL_MS, tlsOf } from "@ringtide/program";
import { chooseProxy, createGrpcJsNet, type HttpProxy } from "@ringtide/rpc/grpc-js";

/** Returns the proxy for a node of the target cluster. Rereads the password, so that a change needs no restart. */
function proxyOf({ proxy, proxyPasswordFile }: SyncClientConfig, home: string, node: Address): HttpProxy | undefined {
  const chosen = chooseProxy(node, proxy, process.env);
  if (chosen === undefined || proxyPasswordFile === "") return chosen;
  if (chosen.user === "")
    throw new RingtideError(
      "CONFIG_CONFLICT",
      `proxy_password_file is set, but ${chosen.source} names no user: write it as http://USER@HOST:PORT`,
    );
  try {
    return { ...chosen, password: readPasswordFile(resolve(home, proxyPasswordFile)) };
  } catch (thrown) {
    const { code, message } = asRingtideError(thrown);
    throw new RingtideError(code, `proxy_password_file must name a file that contains the password: ${message}`);
  }
}

export interface TargetNet {
  readonly net: Net;
  /** For the startup message: names the proxy, or is empty. */
  readonly through: string;
}

/**
 * Creates the network for calls to the target cluster. Calls to the local node use another one, which knows no proxy.
 * Throws if the settings for the configured nodes are unusable.
 */
export function openTargetNet(config: SyncClientConfig, home: string): TargetNet {
  const proxies = config.serverIp.map((host) => proxyOf(config, home, { host, port: config.serverPort }));
  const proxy = proxies.find((one) => one !== undefined);
  const tls = tlsOf(config, home);
  const net = createGrpcJsNet({
    logger: nullLogger,
    metrics: createMetrics(),
    clock: holdingClock,
    keepAliveIntervalMs: KEEPALIVE_INTERVAL_MS,
    compresses: config.compression === "gzip",
    proxyOf: (node) => proxyOf(config, home, node),
    ...(tls !== undefined && { tls }),
  });
  return { net, through: proxy === undefined ? "" : ` through the proxy ${addressText(proxy.address)}` };
}
