import { type EndpointName, isRelayed } from "@ringtide/common";
import type { HttpRequest } from "@ringtide/http";
import type { ClientOrigin } from "@ringtide/session";

export function originOf(request: HttpRequest, endpoint: EndpointName): ClientOrigin {
  return { from: request.from, endpoint, isRelayed: isRelayed((name) => request.header(name)) };
}
