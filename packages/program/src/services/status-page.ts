import { createServer, type IncomingMessage, type Server } from "node:http";
import { asRingtideError, type ErrorCode, isRelayed, printable } from "@ringtide/common";
import { basicCredentials, type Credentials, isOwnMachine } from "@ringtide/common/node";

/**
 * Returns the status that a visitor may see, or throws the node's refusal. The export programs have no users of their
 * own, so a node checks the credentials.
 */
export type StatusFor = (visitor: Visitor) => Promise<object>;

export interface Visitor extends Partial<Credentials> {
  /** The visitor's address, unless it is on this machine. The node would otherwise see only this program's address. */
  readonly relaysFor: string | undefined;
}

interface PageOptions {
  /** For a port without TLS in a program that otherwise uses it. A proxy on this machine is still served. */
  readonly refusesOtherMachines?: boolean;
}

const NO_TLS =
  "this page is served only to its own machine, because it would take passwords over plain HTTP: run ringtide export tool-status, or use a TLS proxy on that machine";
const TIMEOUT_MS = 10_000;
const MAX_CONNECTIONS = 64;
const STATUS_OF: Partial<Record<ErrorCode, number>> = { UNAUTHENTICATED: 401, NO_PERMISSION: 403 };

/** Serves /status as HTML to browsers and as JSON to other clients. */
export function statusServer(title: string, statusFor: StatusFor, options: PageOptions = {}): Server {
  const server = createServer({ headersTimeout: TIMEOUT_MS, requestTimeout: TIMEOUT_MS }, (request, response) => {
    void pageFor(request, title, statusFor, options).then(({ status, type, text }) => {
      response.writeHead(status, {
        "content-type": `${type}; charset=utf-8`,
        "content-security-policy": "default-src 'none'",
        "x-content-type-options": "nosniff",
        "cache-control": "no-store",
        connection: "close",
        ...(status === 401 && { "www-authenticate": 'Basic realm="ringtide", charset="UTF-8"' }),
      });
      response.end(`${text}\n`);
    });
  });
  server.maxConnections = MAX_CONNECTIONS;
  server.timeout = 4 * TIMEOUT_MS;
  return server;
}

/** Never rejects. */
async function pageFor(request: IncomingMessage, title: string, statusFor: StatusFor, options: PageOptions) {
  const { method, url = "", headers } = request;
  const plain = (status: number, text: string) => ({ status, type: "text/plain", text });
  if (url.split("?")[0] !== "/status") return plain(404, "page not found; try /status");
  if (method !== "GET" && method !== "HEAD") return plain(405, "method not allowed: use GET or HEAD");
  // A 401 would make the browser ask for the password.
  if (options.refusesOtherMachines === true && !isOwnMachine(request.socket.remoteAddress ?? "unknown"))
    return plain(403, NO_TLS);
  try {
    const status = await statusFor(visitorOf(request));
    if (headers.accept?.includes("text/html") !== true)
      return { status: 200, type: "application/json", text: printable(JSON.stringify(status)) };
    return {
      status: 200,
      type: "text/html",
      text: `<!doctype html><title>${title}</title><h1>${title}</h1>${htmlOf(status)}`,
    };
  } catch (thrown) {
    const { code, message } = asRingtideError(thrown);
    const status = STATUS_OF[code];
    return plain(
      status ?? 503,
      status === undefined ? "no node is available to authorize this request; see the log" : printable(message),
    );
  }
}

function visitorOf({ headers, socket }: IncomingMessage): Visitor {
  const host = socket.remoteAddress ?? "unknown";
  const isLocal = isOwnMachine(host) && !isRelayed((name) => headers[name]);
  return { ...basicCredentials(headers.authorization), relaysFor: isLocal ? undefined : host };
}

function htmlOf(value: unknown): string {
  if (Array.isArray(value)) return `<ul>${value.map((item) => `<li>${htmlOf(item)}</li>`).join("")}</ul>`;
  if (typeof value !== "object" || value === null)
    return printable(String(value)).replaceAll(/[&<>"']/g, (sign) => `&#${sign.charCodeAt(0)};`);
  const rows = Object.entries(value).map(([key, part]) => `<tr><th>${htmlOf(key)}</th><td>${htmlOf(part)}</td></tr>`);
  return `<table border="1">${rows.join("")}</table>`;
}
