import { stat } from "node:fs/promises";
import { asRingtideError, type Clock, type Logger, type Timer } from "@ringtide/common";
import { type CertificateFiles, type KeyMaterial, readKeyMaterial } from "./key-material.ts";

/** How often the files are checked for changes. */
const POLL_MS = 10_000;
const DAY_MS = 24 * 60 * 60 * 1000;
/** How long before a certificate expires the warnings start. */
const WARN_BEFORE_MS = 14 * DAY_MS;

export interface CertificatesOptions {
  readonly files: CertificateFiles;
  /** The host at which others reach this node. */
  readonly host: string;
  /** A clock whose timers do not keep the process alive. */
  readonly clock: Clock;
  readonly logger: Logger;
  /** How often to check the certificate files for changes. Default: 10 s. */
  readonly pollMs?: number;
}

/** Holds a node's certificate, key and CAs, and reloads them when their files change. */
export class Certificates {
  readonly #options: CertificatesOptions;
  #current: KeyMaterial;
  /** The state of the files that `#current` was loaded from. */
  #usedStamp: string;
  #lastStamp: string;
  #refusedStamp = "";
  #warnAtMs = Number.NEGATIVE_INFINITY;
  #timer: Timer | undefined;

  private constructor(options: CertificatesOptions, current: KeyMaterial, stamp: string) {
    this.#options = options;
    this.#current = current;
    this.#usedStamp = stamp;
    this.#lastStamp = stamp;
    this.#warnOfEnd();
    this.#wait();
  }

  /** Throws CONFIG_INVALID_VALUE when the files cannot be used. */
  static async open(options: CertificatesOptions): Promise<Certificates> {
    const stamp = await stampOf(options.files);
    const current = await readKeyMaterial(options.files, options.host, options.clock.wallMs());
    return new Certificates(options, current, stamp);
  }

  /** The key material for new connections. Existing connections keep theirs. */
  get current(): KeyMaterial {
    return this.#current;
  }

  close(): void {
    this.#timer?.cancel();
  }

  #wait(): void {
    const { clock, pollMs = POLL_MS } = this.#options;
    this.#timer = clock.setTimer(pollMs, () => {
      // Never rejects: problems with the files are logged.
      void this.#look().then(() => this.#wait());
    });
  }

  async #look(): Promise<void> {
    const { files, host, clock, logger } = this.#options;
    const stamp = await stampOf(files);
    // The three files do not change atomically, so wait until they are the same in two consecutive checks.
    const isSettled = stamp === this.#lastStamp;
    this.#lastStamp = stamp;
    if (isSettled && stamp !== this.#usedStamp) {
      try {
        this.#current = await readKeyMaterial(files, host, clock.wallMs());
        this.#usedStamp = stamp;
        this.#warnAtMs = Number.NEGATIVE_INFINITY;
        logger.info("certificate reloaded; new connections use it", { until: dateText(this.#current.endsAtMs) });
      } catch (error) {
        if (stamp !== this.#refusedStamp)
          logger.error("certificate reload failed; keeping the old certificate", {
            reason: asRingtideError(error).message,
          });
        this.#refusedStamp = stamp;
      }
    }
    this.#warnOfEnd();
  }

  /** Warns at startup and once per day if the certificate expires soon. */
  #warnOfEnd(): void {
    const { clock, logger, files } = this.#options;
    const nowMs = clock.wallMs();
    const { endsAtMs } = this.#current;
    if (nowMs < this.#warnAtMs || endsAtMs - nowMs > WARN_BEFORE_MS) return;
    this.#warnAtMs = nowMs + DAY_MS;
    const fields = { file: files.tls_certificate, until: dateText(endsAtMs) };
    if (endsAtMs < nowMs) logger.error("the certificate has expired: other nodes and clients refuse it", fields);
    else logger.warn("the certificate expires soon: renew it", fields);
  }
}

function dateText(ms: number): string {
  return new Date(ms).toISOString();
}

/** Returns a string that changes whenever one of the files does. */
async function stampOf(files: CertificateFiles): Promise<string> {
  const stamps = Object.values(files).map((file: string) =>
    stat(file).then(
      ({ ino, mtimeMs, size }) => `${ino} ${mtimeMs} ${size}`,
      () => "unreadable",
    ),
  );
  return (await Promise.all(stamps)).join();
}
