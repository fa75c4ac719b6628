import { RingtideError } from "../errors.ts";
import type { Address } from "../ports/index.ts";

/** An entry of `seed_nodes`. Heartbeats use `metaPort + 1` and `dataPort + 1`. */
export interface Seed {
  readonly host: string;
  readonly metaPort: number;
  readonly dataPort: number;
  readonly clientPort: number;
}

const HOST_NAME = /^[A-Za-z0-9_](?:[A-Za-z0-9_.-]{0,252}[A-Za-z0-9_.])?$/;
/** Requires at least two colons, so that `10.0.0.1:80` does not match. */
const IPV6 = /^[0-9A-Fa-f]*:[0-9A-Fa-f]*:[0-9A-Fa-f:.]*$/;

/** True for a host name, an IPv4 address, or an IPv6 address without brackets. */
export function isHost(text: string): boolean {
  return HOST_NAME.test(text) || IPV6.test(text);
}

/** Reads `host:meta:data:client`. An IPv6 host is in brackets. */
export function parseSeed(text: string): Seed | undefined {
  const match = /^(.+):(\d{1,5}):(\d{1,5}):(\d{1,5})$/.exec(text);
  const host = parseHost(match?.[1] ?? "");
  const [metaPort, dataPort, clientPort] = [Number(match?.[2]), Number(match?.[3]), Number(match?.[4])];
  if (host === undefined || !isPort(metaPort + 1) || !isPort(dataPort + 1) || !isPort(clientPort)) return undefined;
  if (metaPort === 0 || dataPort === 0) return undefined;
  return { host, metaPort, dataPort, clientPort };
}

/** The reverse of `parseSeed`. */
export function seedText(seed: Seed): string {
  return `${hostText(seed.host)}:${seed.metaPort}:${seed.dataPort}:${seed.clientPort}`;
}

/** Parses `host:port`, with an IPv6 host in brackets. Throws CONFIG_INVALID_VALUE for anything else. */
export function parseAddress(text: string): Address {
  const match = /^(?:\[([^\]]+)\]|([^:[\]\s]+)):(\d{1,5})$/.exec(text);
  const port = Number(match?.[3]);
  const host = match?.[1] ?? match?.[2];
  if (host === undefined || !(port >= 1 && port <= 65535))
    throw new RingtideError("CONFIG_INVALID_VALUE", `'${text}' is not an address: expected HOST:PORT`);
  return { host, port };
}

/** The reverse of `parseAddress`. */
export function addressText({ host, port }: Address): string {
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

/** True for addresses that only this machine can reach. */
export function isLoopback(host: string): boolean {
  return /^(127(\.\d+){3}|localhost|::1)$/i.test(host);
}

/** True if the peer of a connection is on this machine. */
export function isSameMachine(socket: {
  readonly remoteAddress?: string | undefined;
  readonly localAddress?: string | undefined;
}): boolean {
  const { remoteAddress, localAddress } = socket;
  if (remoteAddress === undefined) return false;
  return remoteAddress === localAddress || isLoopback(remoteAddress.replace(/^::ffff:/, ""));
}

/** Returns the host of a connection's peer, which is given as `host:port` without brackets. */
export function hostOfPeer(peer: string): string {
  return peer.slice(0, peer.lastIndexOf(":")).replace(/^::ffff:/, "");
}

export const PROXY_HEADERS = ["forwarded", "x-forwarded-for", "x-real-ip"] as const;

/** True if the sender of a request says that it acts for somebody else. `header` gets names in lower case. */
export function isRelayed(header: (name: string) => unknown): boolean {
  return PROXY_HEADERS.some((name) => header(name) !== undefined);
}

/** True for addresses that mean "every interface". A node can bind them, but others cannot reach it by them. */
export function isUnspecified(host: string): boolean {
  return /^(0\.0\.0\.0|::|0)$/.test(host);
}

/** Reads a host. An IPv6 address is in brackets. */
export function parseHost(text: string): string | undefined {
  const bare = /^\[(.+)\]$/.exec(text)?.[1];
  if (bare !== undefined) return IPV6.test(bare) ? bare : undefined;
  return HOST_NAME.test(text) ? text : undefined;
}

function hostText(host: string): string {
  return host.includes(":") ? `[${host}]` : host;
}

export function isPort(port: number): boolean {
  return port >= 1 && port <= 65535;
}
