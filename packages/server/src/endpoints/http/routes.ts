import { checksWrites, INFLUX_HEADERS, type PublicRoute, type Route, textResponse } from "@ringtide/http";
import { influxqlRoutes, withWriteErrorFormats } from "@ringtide/influxql";
import { influxProbes, lineRoutes, remoteWriteRoutes } from "@ringtide/ingest";
import { restRoutes } from "@ringtide/iotdb";
import type { Caller, EndpointHost } from "@ringtide/session";
import { originOf } from "../../client-origin.ts";
import { LiveRoute } from "../../live/live-route.ts";
import type { Pages } from "../../monitoring/pages.ts";
import { sqlRoutes } from "../../sql-route/index.ts";
import { subscriptionRoute } from "../../sql-route/subscription-route.ts";

type Routes = readonly Route<Caller>[];

/** Returns the routes that both HTTP ports serve. */
function dataRoutes(host: EndpointHost): Routes {
  return [
    ...sqlRoutes(host),
    ...restRoutes(host),
    ...lineRoutes(host).map(withWriteErrorFormats),
    ...remoteWriteRoutes(host),
    ...influxqlRoutes(host),
  ];
}

export function httpPortRoutes(host: EndpointHost, pages: Pages): Routes {
  return [
    ...Object.entries(pages).map(([path, page]) => pageRoute(path, page)),
    ...dataRoutes(host).map((route) => (route.path === "/ping" && route.isPublic ? withInfluxVersion(route) : route)),
    new LiveRoute(host),
    subscriptionRoute(host),
  ];
}

/** InfluxDB's clients read the server's version from the headers of `/ping`, and most accept IoTDB's body. */
function withInfluxVersion(ping: PublicRoute): PublicRoute {
  return {
    ...ping,
    async handle(request) {
      const response = await ping.handle(request);
      return { ...response, headers: { ...INFLUX_HEADERS, ...response.headers } };
    },
  };
}

/** InfluxDB's probes replace those of the same path. */
export function influxPortRoutes(host: EndpointHost): Routes {
  const probes = influxProbes(host);
  return [...probes, ...dataRoutes(host).filter(({ path }) => !probes.some((probe) => probe.path === path))];
}

function pageRoute(path: string, page: Pages[string]): PublicRoute {
  return {
    path,
    methods: ["GET"],
    isPublic: true,
    async handle(request) {
      const { status, type, text } = await page({
        authorization: request.header("authorization"),
        origin: originOf(request, "http"),
        checksWrites: checksWrites(request),
      });
      return { status, headers: { "content-type": type }, body: text };
    },
    errorResponse: ({ message }, status) =>
      textResponse(status, status === 500 ? "failed to render this page: see the node's log" : message),
  };
}
