import { RingtideError } from "@ringtide/common";
import { type HttpRequest, mayBeFromBrowser } from "@ringtide/http";
import type { Statement } from "../ast.ts";
import { handlerOf } from "../statements.ts";

/**
 * InfluxDB runs all statements over GET too, and `query()` of its Java and Python clients relies on that. But any web
 * page can make a browser send a GET without an Origin. It cannot add this content type, and its POST has an Origin,
 * which the HTTP server checks.
 */
export function refuseWritesFromPages(request: HttpRequest, statements: readonly Statement[]): void {
  if (request.method === "POST" || request.header("content-type") === "application/json") return;
  if (statements.some((statement) => handlerOf(statement).isWrite) && mayBeFromBrowser(request))
    throw new RingtideError(
      "REQUEST_INVALID",
      "a statement that writes needs a POST request if it comes from a browser",
    );
}
