import type { Logger } from "@ringtide/common";
import type { LogIn } from "../base/executor.ts";

export interface ListenOptions {
  readonly host: string;
  readonly port: number;
  /** In PEM format. With a certificate, the listener refuses logins without TLS. */
  readonly tls: { readonly cert: string | Buffer; readonly key: string | Buffer } | undefined;
  readonly maxConnections: number;
  readonly timeoutMs: number;
  readonly logIn: LogIn;
  readonly logger: Logger;
}

export interface Listener {
  readonly port: number;
  close(): Promise<void>;
}

export function listen(_options: ListenOptions): Promise<Listener> {
  return Promise.reject(new Error("the listener is not implemented"));
}
