import { Agent as HttpAgent } from "node:http";
import { Agent as HttpsAgent } from "node:https";
import { RingtideError } from "@ringtide/common";
import { type Environment, variableIn } from "./environment.ts";

/** `https_proxy` is not used, because it is often set on machines that reach their store directly. */
const VARIABLE = "RINGTIDE_S3_PROXY";
/** As with the default agents of Node.js. A request has its own, longer timeout. */
const IDLE_SOCKET_MS = 5000;

/** The way to an S3 endpoint. */
export interface S3Route {
  /** Undefined for a direct connection. */
  readonly agent?: HttpAgent;
  /** Describes the route in the message of a failed request. */
  readonly text: string;
}

/** Throws CONFIG_INVALID_VALUE for an invalid proxy, without its URL, which may contain a password. */
export function routeTo(endpoint: string, environment: Environment): S3Route {
  const given = variableIn(environment, VARIABLE)?.trim();
  if (given === undefined) {
    const unused = ["https_proxy", "HTTPS_PROXY"].find((name) => variableIn(environment, name) !== undefined);
    return { text: unused === undefined ? "" : ` without a proxy (S3 uses ${VARIABLE}, not ${unused})` };
  }
  const url = URL.parse(given.includes("://") ? given : `http://${given}`);
  if (url === null || !isProxyUrl(url))
    throw new RingtideError(
      "CONFIG_INVALID_VALUE",
      `${VARIABLE} is invalid: expected http://[USER[:PASSWORD]@]HOST[:PORT], with special characters percent-encoded`,
    );
  const Agent = new URL(endpoint).protocol === "https:" ? HttpsAgent : HttpAgent;
  const proxyEnv = { http_proxy: url.href, https_proxy: url.href };
  return {
    agent: new Agent({ proxyEnv, keepAlive: true, timeout: IDLE_SOCKET_MS }),
    text: ` through the proxy ${url.host}`,
  };
}

function isProxyUrl({ protocol, pathname, search, hash, href }: URL): boolean {
  // An unencoded / ? or # in a password ends the host early.
  return /^https?:$/.test(protocol) && `${pathname}${search}${hash}` === "/" && !/%(?![\da-f]{2})/i.test(href);
}
