import { type PublicRoute, type Route, textResponse } from "@ringtide/http";
import { influxProbes, lineRoutes } from "@ringtide/ingest";
import { restRoutes } from "@ringtide/iotdb";
import type { Caller, DoorHost } from "@ringtide/session";
import type { Pages } from "../../monitoring/pages.ts";
import { sqlRoutes } from "../../sql-route/index.ts";

type Routes = readonly Route<Caller>[];

/** Returns the routes that both HTTP ports serve. */
export function dataRoutes(host: DoorHost): Routes {
  return [...sqlRoutes(host), ...restRoutes(host), ...lineRoutes(host)];
}

export function httpPortRoutes(host: DoorHost, pages: Pages): Routes {
  return [...Object.entries(pages).map(([path, page]) => pageRoute(path, page)), ...dataRoutes(host)];
}

/** InfluxDB's probes replace those of the same path. */
export function influxPortRoutes(host: DoorHost): Routes {
  const probes = influxProbes(host);
  return [...probes, ...dataRoutes(host).filter(({ path }) => !probes.some((probe) => probe.path === path))];
}

function pageRoute(path: string, page: Pages[string]): PublicRoute {
  return {
    path,
    methods: ["GET"],
    isPublic: true,
    async handle(request) {
      const { status, type, text } = await page({ authorization: request.header("authorization"), from: request.from });
      return { status, headers: { "content-type": type }, body: text };
    },
    errorResponse: ({ message }, status) =>
      textResponse(status, status === 500 ? "failed to render this page: see the node's log" : message),
  };
}
