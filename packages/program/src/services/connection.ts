import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { asRingtideError, type Net, nullLogger, RingtideError } from "@ringtide/common";
import { createMetrics, holdingClock, readPasswordFile, readTls } from "@ringtide/common/node";
import { type ClientTls, createNet } from "@ringtide/rpc";

/** The keys with which a program that runs by itself calls a cluster. */
interface CallerConfig {
  readonly user: string;
  readonly passwordFile: string;
  readonly tls: boolean;
  readonly tlsCa: string;
  readonly tlsUnverified: boolean;
}

/** On a slow link an answer may wait behind much else. Its peer has not vanished then. */
const KEEPALIVE_INTERVAL_MS = 60_000;

export function netWith(tls: ClientTls | undefined, keepAliveIntervalMs = KEEPALIVE_INTERVAL_MS): Net {
  const environment = { logger: nullLogger, metrics: createMetrics(), clock: holdingClock };
  return createNet({ ...environment, callsStrangers: true, keepAliveIntervalMs, ...(tls !== undefined && { tls }) });
}

/** To a node on this machine. `file` has the authorities to trust. */
export function netToNode(file: string | undefined): Net {
  return netWith(file === undefined ? undefined : { authorities: readFileSync(file, "utf8") });
}

export function tlsOf({ tls, tlsCa, tlsUnverified }: CallerConfig, home: string): ClientTls | undefined {
  return readTls({ tls, tlsUnverified, tlsCa: tlsCa === "" ? undefined : resolve(home, tlsCa) });
}

/** Reads the password each time. A file that is not there is a mistake now. Later, somebody may be replacing it. */
export function credentialsOf({ user, passwordFile }: CallerConfig, home: string) {
  const passwordOf = () =>
    passwordFile === "" ? (process.env["RINGTIDE_PASSWORD"] ?? "") : readPasswordFile(resolve(home, passwordFile));
  const read = () => (user === "" ? undefined : { user, password: passwordOf() });
  try {
    read();
  } catch (thrown) {
    const { code, message } = asRingtideError(thrown);
    throw new RingtideError(code, `password_file has to name a file with the password of the user: ${message}`);
  }
  return read;
}
