import { isIP } from "node:net";
import { asRingtideError, RingtideError } from "@ringtide/common";
import type { HttpRequest, HttpResponse } from "./route.ts";

/** Who may use the routes that need a login. */
export interface AccessRules {
  /** `http_origins`. */
  readonly origins: readonly string[];
  /** Rejects if the request's machine may not be served without a password. */
  readonly admitWithoutPassword: (request: HttpRequest) => Promise<void>;
  /** The host names of the cluster's nodes. */
  readonly nodeNames: readonly string[];
}

const PREFLIGHT_SECONDS = 600;
/** Longer header values are truncated in messages. */
const MAX_SHOWN = 100;

/** Keeps foreign web pages out, and other machines too while the cluster has no passwords. */
export class Access {
  readonly #rules: AccessRules;
  readonly #hosts: ReadonlySet<string>;

  constructor(rules: AccessRules) {
    this.#rules = rules;
    const names = [...rules.nodeNames, ...rules.origins.map((origin) => new URL(origin).hostname)];
    this.#hosts = new Set(names.map(canonicalHost));
  }

  /** Returns the headers that let a page of an allowed origin read the response. */
  corsHeaders(request: HttpRequest): HttpResponse["headers"] {
    const origin = request.header("origin");
    if (origin === undefined || !this.#rules.origins.includes(origin)) return undefined;
    return { "access-control-allow-origin": origin, "access-control-expose-headers": "*", vary: "origin" };
  }

  /** Answers a browser that asks whether a page may send a request. */
  preflight(request: HttpRequest, methods: string): HttpResponse {
    const headers = {
      allow: methods,
      "access-control-allow-methods": methods,
      "access-control-allow-headers": request.header("access-control-request-headers") ?? "authorization",
      "access-control-max-age": String(PREFLIGHT_SECONDS),
    };
    return { status: 204, headers };
  }

  /** Returns the refusal if a browser sends the request for a page of an origin that is not allowed. */
  foreignPage(request: HttpRequest): RingtideError | undefined {
    const origin = request.header("origin");
    if (origin !== undefined && this.#rules.origins.includes(origin)) return undefined;
    const site = request.header("sec-fetch-site");
    // Browsers omit Sec-Fetch-Site over plain HTTP. Where they send it, it also holds behind a proxy that changes Host.
    const isOwn =
      site === undefined || site === "none"
        ? origin === undefined || origin.replace(/^https?:\/\//, "") === request.header("host")?.toLowerCase()
        : site === "same-origin";
    if (isOwn) return undefined;
    const page = origin === undefined ? "another site" : origin.slice(0, MAX_SHOWN);
    return refusal(`the request comes from a web page of ${page}: to allow that, add its origin to http_origins`);
  }

  /** Returns the refusal unless the request may be served without a password. */
  async untrusted(request: HttpRequest): Promise<RingtideError | undefined> {
    try {
      await this.#rules.admitWithoutPassword(request);
    } catch (error) {
      return asRingtideError(error);
    }
    // A foreign page becomes the same origin if its own DNS name is made to resolve to this node.
    const host = canonicalHost((request.header("host") ?? "").replace(/:\d*$/, "").replace(/^\[(.*)\]$/, "$1"));
    if (isIP(host) !== 0 || !host.includes(".") || host.endsWith(".localhost") || this.#hosts.has(host))
      return undefined;
    const shown = host.slice(0, MAX_SHOWN);
    return refusal(
      `root has its initial password, so this node does not answer to the name ${shown}: use its address, set a password, or add http://${shown} to http_origins`,
    );
  }
}

/**
 * Over plain HTTP, the GET for an image or a link has no header that names its page. But a page can neither change the
 * User-Agent of such a request nor remove its Accept-Language. Node.js sends `Accept-Language: *`.
 */
export function mayBeFromBrowser(request: HttpRequest): boolean {
  const agent = request.header("user-agent") ?? "";
  const language = request.header("accept-language");
  return (
    /^(?:Mozilla|Opera)\//i.test(agent) ||
    (language !== undefined && (language !== "*" || agent === "")) ||
    ["origin", "referer", "sec-fetch-site"].some((name) => request.header(name) !== undefined)
  );
}

function canonicalHost(host: string): string {
  return host.toLowerCase().replace(/\.$/, "");
}

function refusal(message: string): RingtideError {
  return new RingtideError("NO_PERMISSION", message);
}
