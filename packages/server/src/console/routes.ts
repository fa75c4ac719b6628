import type { Route } from "@ringtide/http";
import type { Caller, EndpointHost } from "@ringtide/session";
import type { Readiness } from "../readiness.ts";
import { SAVE_ALERT_CALL } from "./alerts.ts";
import { type ConsoleCall, callRoute } from "./call.ts";
import { dashboardCalls } from "./dashboards/calls.ts";
import { Downloads } from "./download.ts";
import { EDITOR_CALLS } from "./editor.ts";
import { consoleFileRoutes } from "./files.ts";
import { importRoutes } from "./import/routes.ts";
import type { Uploads } from "./import/uploads.ts";
import type { ConsoleLogins } from "./login.ts";
import { reportCalls } from "./reports.ts";

/** Returns the routes of the web console, which only `http_port` serves. */
export function consoleRoutes(
  host: EndpointHost,
  readiness: Readiness,
  logins: ConsoleLogins,
  uploads: Uploads,
): readonly Route<Caller>[] {
  const calls: readonly ConsoleCall[] = [
    ...EDITOR_CALLS,
    SAVE_ALERT_CALL,
    ...dashboardCalls(host.calls),
    ...reportCalls(),
  ];
  return [
    ...consoleFileRoutes(),
    ...logins.routes(readiness),
    ...new Downloads(host).routes,
    ...importRoutes(uploads, readiness),
    ...calls.map((call) => callRoute(call, readiness)),
  ];
}
