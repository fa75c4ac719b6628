import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { asRingtideError, type Logger } from "@ringtide/common";
import { TLS_ONLY } from "@ringtide/rpc";
import type { Door } from "@ringtide/session";
import { type Page, type Pages, textPage } from "../monitoring/pages.ts";

/** Monitoring needs only a few connections. Further ones are closed. */
const MAX_CONNECTIONS = 64;
const MAX_HEADER_BYTES = 16 * 1024;
/** The time limit for a request to arrive, and for a response to make progress. */
const TIMEOUT_MS = 10_000;
/** Scrapes are usually further apart than this, so a longer keep-alive gains nothing. */
const KEEP_ALIVE_MS = 5000;

/** The monitoring port. It serves GET and HEAD for a few plain-text pages. */
export function httpDoor(pages: Pages): Door {
  return {
    isEarly: true,
    async open({ logger, openPort }) {
      const server = pageServer(pages, logger);
      const port = await openPort(server, { silenceMs: TIMEOUT_MS, names: ["http/1.1"], refusePlain });
      if (port !== undefined) logger.info("monitoring at /metrics, /health and /ready", { ...port.address });
      return {
        port: port?.address.port,
        async close() {
          const closed = port?.close();
          server.closeAllConnections();
          await closed;
        },
      };
    },
  };
}

function pageServer(pages: Pages, logger: Logger): Server {
  const server = createServer(
    {
      maxHeaderSize: MAX_HEADER_BYTES,
      headersTimeout: TIMEOUT_MS,
      requestTimeout: TIMEOUT_MS,
      connectionsCheckingInterval: TIMEOUT_MS / 2,
      keepAliveTimeout: KEEP_ALIVE_MS,
    },
    (request, response) => {
      answer(request, pages).then(
        (page) => send(request, response, page),
        (error: unknown) => {
          logger.error("failed to render a monitoring page", { reason: asRingtideError(error).message });
          send(request, response, textPage(500, "failed to render this page: see the node's log"));
        },
      );
    },
  );
  server.maxConnections = MAX_CONNECTIONS;
  server.timeout = TIMEOUT_MS;
  return server;
}

function refusePlain(socket: Socket, report: () => void): void {
  report();
  const text = `${TLS_ONLY}. Use https://\n`;
  const head = `HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain\r\nContent-Length: ${text.length}\r\nConnection: close`;
  socket.end(`${head}\r\n\r\n${text}`, () => socket.destroy());
}

async function answer({ method, url = "", headers, socket }: IncomingMessage, pages: Pages): Promise<Page> {
  const [path = ""] = url.split("?", 1);
  const page = Object.hasOwn(pages, path) ? pages[path] : undefined;
  if (page === undefined) return textPage(404, `no such page; available pages: ${Object.keys(pages).join(", ")}`);
  if (method !== "GET" && method !== "HEAD") return textPage(405, "method not allowed: use GET or HEAD");
  const { remoteAddress = "unknown", remotePort = 0 } = socket;
  return page({ authorization: headers.authorization, from: `${remoteAddress}:${remotePort}` });
}

function send({ method, headers }: IncomingMessage, response: ServerResponse, { status, type, text }: Page): void {
  const body = Buffer.from(text);
  response.writeHead(status, {
    "content-type": type,
    "content-length": body.length,
    "cache-control": "no-store",
    "x-content-type-options": "nosniff",
    ...(status === 405 && { allow: "GET, HEAD" }),
    ...(status === 401 && { "www-authenticate": 'Basic realm="ringtide", charset="UTF-8"' }),
    // The node does not read request bodies, so the connection cannot be reused.
    ...((headers["content-length"] ?? headers["transfer-encoding"]) !== undefined && { connection: "close" }),
  });
  response.end(method === "HEAD" ? undefined : body);
}
