import type { EndpointName } from "@ringtide/common";

/** The authenticated user on whose behalf calls are made. */
export interface Principal {
  readonly name: string;
  /** The user's credential at login; undefined for root with its initial password. A change ends a login by password. */
  readonly credential: string | undefined;
  /** Set for a login with a token, or of the web console. The login lasts as long as that is valid. */
  readonly token?: {
    readonly hash: string;
    /** The name from CREATE TOKEN. Undefined for a console login by password, which has the rights of a password. */
    readonly name: string | undefined;
  };
  /** True once the login has ended for another reason: a logout on this node, or an upgrade that closed the ports. */
  readonly hasEnded?: () => boolean;
  /** The client's address, as `host:port`. */
  readonly from: string;
  /** The port that the client connected to. */
  readonly endpoint: EndpointName;
}
