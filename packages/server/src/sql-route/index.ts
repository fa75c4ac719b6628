import type { Route } from "@ringtide/http";
import type { Caller, DoorHost } from "@ringtide/session";
import { SqlRoute } from "./sql-route.ts";

export function sqlRoutes(host: DoorHost): readonly Route<Caller>[] {
  return [new SqlRoute(host)];
}
