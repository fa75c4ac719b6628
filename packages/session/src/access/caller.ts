import { type Caller, type EndpointName, isRelayed, RingtideError } from "@ringtide/common";
import type { ClientLogIn } from "./other-machines.ts";

/** Reads the percent-encoded credentials from the metadata of a call that has no session. */
export function callerOf({ metadata, remote }: Caller, endpoint: EndpointName): ClientLogIn {
  return {
    user: textOf(metadata["ringtide-user"]),
    password: textOf(metadata["ringtide-password"]),
    from: remote,
    endpoint,
    isRelayed: isRelayed((name) => metadata[name]),
  };
}

function textOf(encoded = ""): string {
  try {
    return decodeURIComponent(encoded);
  } catch {
    throw new RingtideError("UNAUTHENTICATED", "user and password in the call metadata must be percent-encoded");
  }
}
