import type { HttpRequest } from "./route.ts";

/** Whether a health check has the parameter `writes`, and must therefore fail while the node cannot accept writes. */
export function checksWrites({ query }: Pick<HttpRequest, "query">): boolean {
  const value = query.get("writes");
  return value !== null && !["0", "false"].includes(value.toLowerCase());
}
