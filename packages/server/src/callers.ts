import { basicCredentials } from "@ringtide/common/node";
import type { LogInRequest } from "@ringtide/session";

/** Who asks for a page, by HTTP's basic authentication. */
export function callerOfPage(authorization: string | undefined, from: string): LogInRequest {
  return { user: "", password: "", ...basicCredentials(authorization), from, door: "http" };
}
