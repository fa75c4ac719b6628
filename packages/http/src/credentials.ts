import { isUtf8 } from "node:buffer";
import { isToken } from "@ringtide/common";
import type { HttpRequest } from "./route.ts";

export interface HttpCredentials {
  /** Empty if the request names no user. */
  readonly user: string;
  readonly password: string;
  /** True for an Authorization header with neither a user nor a token of ours. InfluxDB clients insist on sending one. */
  readonly isUnreadable: boolean;
}

/** True for a call of the web console. Browsers do not let a foreign page add its header. */
export function isFromConsole(request: HttpRequest): boolean {
  return request.header("ringtide-console") !== undefined;
}

/** Reads the parameters `u` and `p`, or else the schemes Basic, Token and Bearer with `USER:PASSWORD`. A token needs no user. */
export function credentialsOf(request: HttpRequest): HttpCredentials {
  const user = request.query.get("u") ?? "";
  const password = request.query.get("p") ?? "";
  if (user !== "" || isToken(password)) return { user, password, isUnreadable: false };
  const authorization = request.header("authorization") ?? "";
  if (authorization === "") return { user: "", password: "", isUnreadable: false };
  const [, scheme = "", value = ""] = /^(basic|token|bearer) +(.*)$/is.exec(authorization) ?? [];
  const bytes = Buffer.from(value, scheme.toLowerCase() === "basic" ? "base64" : "latin1");
  // Python's clients send Latin-1.
  const pair = bytes.toString(isUtf8(bytes) ? "utf8" : "latin1");
  const colon = pair.indexOf(":");
  if (colon < 1 && isToken(pair.slice(colon + 1)))
    return { user: "", password: pair.slice(colon + 1), isUnreadable: false };
  if (colon < 1) return { user: "", password: "", isUnreadable: true };
  return { user: pair.slice(0, colon), password: pair.slice(colon + 1), isUnreadable: false };
}
