import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { loadConfig } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import type { EndpointHost } from "@ringtide/session";
import { expect, it } from "vitest";
import { httpPortRoutes } from "../src/endpoints/http/routes.ts";
import type { NodeMetrics } from "../src/monitoring/node-metrics.ts";
import { monitoringPages } from "../src/monitoring/pages.ts";
import type { Readiness } from "../src/readiness.ts";
import { OPENAPI } from "../src/sql-route/openapi.ts";

const FILE = join(import.meta.dirname, "../../../docs/openapi.json");

/** The routes of IoTDB's REST API, which that project describes, and those that only refuse Flux and PromQL. */
const DESCRIBED_ELSEWHERE = /^\/(?:rest\/|grafana\/|ping$|api\/v2\/query$|api\/v1\/(?:query|label|series))/;

it("describes exactly the mounted routes and their methods", () => {
  // The routes are only listed, so they need no node. The console's routes are mounted apart: they are no public API.
  const { config } = loadConfig({ clusterText: "", engineText: "", clusterFile: "", engineFile: "", flags: {} });
  const routes = httpPortRoutes(
    { config, clock: systemClock } as EndpointHost,
    monitoringPages({} as NodeMetrics, {} as Readiness, () => true),
  );
  const mounted = routes
    .filter(({ path }) => !DESCRIBED_ELSEWHERE.test(path))
    .flatMap(({ path, methods }) => methods.map((method) => `${method.toLowerCase()} ${path}`));
  const described = Object.entries(OPENAPI.paths).flatMap(([path, operations]) =>
    Object.keys(operations).map((method) => `${method} ${path}`),
  );
  expect(described.toSorted()).toEqual(mounted.toSorted());
});

it("equals docs/openapi.json", () => {
  const text = `${JSON.stringify(OPENAPI, null, 2)}\n`;
  if (process.env["UPDATE_GENERATED"] === "1") writeFileSync(FILE, text);
  expect(readFileSync(FILE, "utf8")).toBe(text);
});
