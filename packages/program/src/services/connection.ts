import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { asRingtideError, isToken, type Net, nullLogger, RingtideError } from "@ringtide/common";
import { createMetrics, holdingClock, readPasswordFile, readTls } from "@ringtide/common/node";
import { type ClientTls, createNet } from "@ringtide/rpc";

/** The configuration keys with which a long-running program connects to a cluster. */
interface CallerConfig {
  readonly user: string;
  readonly passwordFile: string;
  readonly tls: boolean;
  readonly tlsCa: string;
  readonly tlsUnverified: boolean;
}

/** Long, because on a slow connection a keepalive response can queue behind a lot of data. */
export const KEEPALIVE_INTERVAL_MS = 60_000;

export function netWith(tls: ClientTls | undefined, keepAliveIntervalMs = KEEPALIVE_INTERVAL_MS): Net {
  const environment = { logger: nullLogger, metrics: createMetrics(), clock: holdingClock };
  return createNet({ ...environment, callsStrangers: true, keepAliveIntervalMs, ...(tls !== undefined && { tls }) });
}

/** Creates the network for calls to a local node. `file` holds the CA certificates to trust. */
export function netToNode(file: string | undefined): Net {
  return netWith(file === undefined ? undefined : { authorities: readFileSync(file, "utf8") });
}

export function tlsOf({ tls, tlsCa, tlsUnverified }: CallerConfig, home: string): ClientTls | undefined {
  return readTls({ tls, tlsUnverified, tlsCa: tlsCa === "" ? undefined : resolve(home, tlsCa) });
}

/**
 * Returns a function that rereads the password on each call. A missing file is a configuration error at startup; later
 * it may only mean that the file is being replaced.
 */
export function credentialsOf({ user, passwordFile }: CallerConfig, home: string) {
  const passwordOf = () =>
    passwordFile === "" ? (process.env["RINGTIDE_PASSWORD"] ?? "") : readPasswordFile(resolve(home, passwordFile));
  const read = () => {
    const password = passwordOf();
    return user === "" && !isToken(password) ? undefined : { user, password };
  };
  try {
    read();
  } catch (thrown) {
    const { code, message } = asRingtideError(thrown);
    throw new RingtideError(code, `password_file must name a file that contains the user's password: ${message}`);
  }
  return read;
}
