import type { EndpointName } from "@ringtide/common";

/** The authenticated user on whose behalf calls are made. */
export interface Principal {
  readonly name: string;
  /** The user's credential at login; undefined for root with its initial password. A change forces a new login. */
  readonly credential: string | undefined;
  /** The client's address, as `host:port`. */
  readonly from: string;
  /** The port that the client connected to. */
  readonly endpoint: EndpointName;
}
