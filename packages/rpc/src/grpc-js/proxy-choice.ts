import { BlockList, isIP } from "node:net";
import { type Address, RingtideError } from "@ringtide/common";

/** An HTTP proxy that opens tunnels with CONNECT. */
export interface HttpProxy {
  readonly address: Address;
  /** Empty if the proxy needs no login. */
  readonly user: string;
  readonly password: string;
  /** The key or environment variable that names the proxy, for messages. */
  readonly source: string;
}

type Environment = Readonly<Record<string, string | undefined>>;

const HTTP_PORT = 80;

/**
 * Returns the proxy for a target, or undefined for a direct connection. `configured` is the key `proxy`: a URL, `none`,
 * or empty to use `https_proxy`. Throws CONFIG_INVALID_VALUE, without the URL, which may contain a password.
 */
export function chooseProxy(target: Address, configured: string, environment: Environment): HttpProxy | undefined {
  const [source, url] = configured === "" ? variable(environment, "https_proxy") : ["proxy", configured];
  if (url === "" || configured === "none") return undefined;
  const [, exempt] = variable(environment, "no_proxy");
  return exempt.split(/[\s,]+/).some((entry) => matches(entry, target)) ? undefined : parseProxy(url, source);
}

/** Returns the name and value of a variable. As in curl, the lowercase name takes precedence. */
function variable(environment: Environment, lower: string): readonly [name: string, value: string] {
  const name = environment[lower] ? lower : lower.toUpperCase();
  return [name, environment[name]?.trim() ?? ""];
}

function parseProxy(text: string, source: string): HttpProxy {
  const invalid = (problem: string): RingtideError =>
    new RingtideError(
      "CONFIG_INVALID_VALUE",
      `${source} ${problem}: expected http://[USER[:PASSWORD]@]HOST[:PORT], with special characters percent-encoded. To connect directly, set proxy=none`,
    );
  const url = URL.parse(text.includes("://") ? text : `http://${text}`);
  // An unencoded / ? or # in a password ends the host early, and a part of the password would pass for the port.
  if (url === null || `${url.pathname}${url.search}${url.hash}`.length > 1) throw invalid("is not the URL of a proxy");
  if (url.protocol !== "http:") throw invalid("names a proxy that does not use plain HTTP");
  const address = { host: withoutBrackets(url.hostname), port: url.port === "" ? HTTP_PORT : Number(url.port) };
  try {
    return { address, user: decodeURIComponent(url.username), password: decodeURIComponent(url.password), source };
  } catch {
    throw invalid("has a % in its user or password that is not written as %25");
  }
}

function withoutBrackets(host: string): string {
  return host.replace(/^\[(.*)\]$/, "$1");
}

/** An entry of `no_proxy` is `*`, a domain with its subdomains, an IP address or a CIDR range, and may have a port. */
function matches(entry: string, { host, port }: Address): boolean {
  if (entry === "*") return true;
  const [, name = entry, onlyPort] = /^(\[.*\]|[^:]*):(\d+)$/.exec(entry) ?? [];
  if (onlyPort !== undefined && Number(onlyPort) !== port) return false;
  if (isIP(host) !== 0) return isInRange(host, withoutBrackets(name));
  const domain = plainName(name).replace(/^\*?\./, "");
  return domain !== "" && `.${plainName(host)}`.endsWith(`.${domain}`);
}

function plainName(name: string): string {
  return name.toLowerCase().replace(/\.$/, "");
}

function isInRange(ip: string, range: string): boolean {
  const [family, allBits] = isIP(ip) === 4 ? (["ipv4", 32] as const) : (["ipv6", 128] as const);
  const [, network = "", bits = allBits] = /^([^/]+)(?:\/(\d+))?$/.exec(range) ?? [];
  if (isIP(network) !== isIP(ip) || Number(bits) > allBits) return false;
  const list = new BlockList();
  list.addSubnet(network, Number(bits), family);
  return list.check(ip, family);
}
