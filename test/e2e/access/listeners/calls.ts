/* The calls that the test makes, and their results. Both travel as JSON between the test and its callers. */

export interface Credential {
  readonly user: string;
  readonly password: string;
}

export type RpcKind = "unary" | "serverStream" | "duplex";

export interface RpcCall {
  readonly protocol: "rpc";
  readonly service: string;
  readonly method: string;
  readonly kind: RpcKind;
  /** The request of a method that takes JSON. */
  readonly json?: object;
}

export interface HttpCall {
  readonly protocol: "http";
  readonly method: string;
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
}

export interface IotdbCall {
  readonly protocol: "iotdb";
  readonly method: string;
}

export interface MqttCall {
  readonly protocol: "mqtt";
  readonly version: 4 | 5;
}

export type Call = RpcCall | HttpCall | IotdbCall | MqttCall | { readonly protocol: "postgresql" };

export interface Attempt {
  /** Identifies the attempt in failures, and in the list of what is public. */
  readonly name: string;
  readonly host: string;
  readonly port: number;
  readonly call: Call;
  readonly credential?: Credential | undefined;
  /** The id for the requests that name a session. */
  readonly session: number;
  /** The client library sends one with each call. That of 0.6.0 does not. */
  readonly sessionKey?: string | undefined;
  /** The key that a node derives from its secret, with the bytes in hex. Without it, the protocol is that of 0.6.0. */
  readonly peerKey?: { readonly id: string; readonly hex: string };
}

export interface Answer {
  /** "OK", "KEY refused", an error code, or the status of the protocol, such as "HTTP 401". */
  readonly status: string;
  readonly text: string;
}
