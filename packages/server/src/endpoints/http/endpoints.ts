import { hostname } from "node:os";
import { ENDPOINTS } from "@ringtide/common";
import { BodyBudget, HttpServer, isFromConsole, type Route } from "@ringtide/http";
import type { Caller, Endpoint, EndpointHost } from "@ringtide/session";
import { originOf } from "../../client-origin.ts";
import { consoleUrl } from "../../console/files.ts";
import { Uploads } from "../../console/import/uploads.ts";
import { ConsoleLogins } from "../../console/login.ts";
import { consoleRoutes } from "../../console/routes.ts";
import type { Pages } from "../../monitoring/pages.ts";
import type { Readiness } from "../../readiness.ts";
import { HttpLogIns } from "./log-in.ts";
import { httpPortRoutes, influxPortRoutes } from "./routes.ts";

/** The request bodies in progress may take this share of `memory_budget_bytes`, in addition to it. */
const BODY_SHARE = 1 / 8;

type HttpEndpointName = "http" | "influx";

/** Returns the listeners of `http_port` and `influx_port`. They open early, and answer 503 until the node serves. */
export function httpEndpoints(
  pages: Pages,
  readiness: Readiness,
  dataDirectory: string,
): Readonly<Record<HttpEndpointName, Endpoint>> {
  let budget: BodyBudget | undefined;
  const endpointOf = (
    endpoint: HttpEndpointName,
    routes: (host: EndpointHost, browsers: ConsoleLogins, uploads: Uploads) => readonly Route<Caller>[],
  ): Endpoint => ({
    isEarly: true,
    async open(host) {
      const { config, clock, logger, openPort } = host;
      budget ??= new BodyBudget(config.memoryBudgetBytes * BODY_SHARE);
      const logIns = new HttpLogIns(host, endpoint);
      const browsers = new ConsoleLogins(host, dataDirectory);
      const uploads = new Uploads(host, dataDirectory);
      const server = await HttpServer.open({
        clock,
        openPort,
        budget,
        routes: () => routes(host, browsers, uploads),
        logIn: (request, hasDeadline) =>
          endpoint === "http" && isFromConsole(request) ? browsers.logIn(request) : logIns.logIn(request, hasDeadline),
        userOf: ({ principal }) => principal.name,
        limits: { maxRequests: config.maxConcurrentClientNum, unreadMs: config.sessionTimeoutMs },
        access: {
          origins: config.httpOrigins,
          admitWithoutPassword: (request) => host.serving().sessions.otherMachines.admit(originOf(request, endpoint)),
          nodeNames: [hostname(), config.clusterRpcIp, config.bindAddress, ...config.seedNodes.map(({ host }) => host)],
        },
      });
      if (server !== undefined) logger.info(`serving HTTP on ${ENDPOINTS[endpoint].port}`, { ...server.address });
      if (server !== undefined && endpoint === "http") {
        await browsers.open();
        await uploads.open();
        logger.info("serving the web console", { url: consoleUrl(server.address, config) });
      }
      return {
        port: server?.address.port,
        drain: async (graceMs) => void (await Promise.all([server?.drain(graceMs), uploads.close()])),
        close: async (graceMs) => {
          browsers.close();
          await server?.close(graceMs);
        },
      };
    },
  });
  return {
    http: endpointOf("http", (host, browsers, uploads) => [
      ...httpPortRoutes(host, pages),
      ...consoleRoutes(host, readiness, browsers, uploads).map((route) => ({
        ...route,
        isUnlisted: route.path !== "/",
      })),
    ]),
    influx: endpointOf("influx", influxPortRoutes),
  };
}
