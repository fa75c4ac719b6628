import { type PublicRoute, type Route, textResponse } from "@ringtide/http";
import type { Caller, EndpointHost } from "@ringtide/session";
import { OPENAPI } from "./openapi.ts";
import { SqlRoute } from "./sql-route.ts";

const openapiRoute: PublicRoute = {
  path: "/openapi.json",
  methods: ["GET"],
  isPublic: true,
  handle: () => ({ status: 200, headers: { "content-type": "application/json" }, body: JSON.stringify(OPENAPI) }),
  errorResponse: ({ message }, status) => textResponse(status, message),
};

export function sqlRoutes(host: EndpointHost): readonly Route<Caller>[] {
  return [new SqlRoute(host), openapiRoute];
}
