import { basicCredentials } from "@ringtide/common/node";
import type { LogInRequest } from "@ringtide/session";

/** Builds the login request for a monitoring page from HTTP basic authentication. */
export function callerOfPage(authorization: string | undefined, from: string): LogInRequest {
  return { user: "", password: "", ...basicCredentials(authorization), from, endpoint: "http" };
}
