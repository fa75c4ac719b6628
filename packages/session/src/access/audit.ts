import { ENDPOINTS, type EndpointName } from "@ringtide/common";
import type { Principal } from "./principal.ts";

/** An audit log record of who did what. Field names and event names are a public interface. */
export interface AuditEvent {
  readonly event: "log-in" | "log-in refused" | "refused" | "users changed" | "deletes" | "order";
  readonly user: string;
  /** The name of the token with which the user logged in. */
  readonly token?: string;
  readonly from: string;
  /** The configuration key of the port that the client connected to. */
  readonly door: (typeof ENDPOINTS)[EndpointName]["port"];
  /** The statement without passwords, or the operator's command. */
  readonly what?: string;
  /** Why it was refused or failed. */
  readonly reason?: string;
}

export type Audit = (event: AuditEvent) => void;

/** Longer statements are truncated. */
const MAX_LENGTH = 2000;

/** Builds an event for an action of a logged-in user. */
export function eventOf(
  { name, token, from, endpoint }: Principal,
  event: AuditEvent["event"],
  what: string,
  reason?: string,
): AuditEvent {
  const shown = what.length > MAX_LENGTH ? `${what.slice(0, MAX_LENGTH)}…` : what;
  return {
    event,
    user: name,
    ...(token?.name !== undefined && { token: token.name }),
    from,
    door: ENDPOINTS[endpoint].port,
    what: shown,
    ...(reason !== undefined && { reason }),
  };
}
