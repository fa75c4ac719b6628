import type { Route } from "@ringtide/http";
import type { Caller, DoorHost } from "@ringtide/session";
import type { Readiness } from "../readiness.ts";
import { type ConsoleCall, callRoute } from "./call.ts";
import { EDITOR_CALLS } from "./editor.ts";
import { consoleFileRoutes } from "./files.ts";
import { SessionReports } from "./session.ts";

/** Returns the routes of the web console, which only `http_port` serves. */
export function consoleRoutes(_host: DoorHost, readiness: Readiness): readonly Route<Caller>[] {
  const reports = new SessionReports();
  const calls: readonly ConsoleCall[] = [
    ...EDITOR_CALLS,
    { name: "session", method: "GET", needs: [], answer: ({ serving, principal }) => reports.of(serving, principal) },
  ];
  return [...consoleFileRoutes(), ...calls.map((call) => callRoute(call, readiness))];
}
