import { stat } from "node:fs/promises";
import { type Address, addressText, asRingtideError, type Clock, type Logger, type Timer } from "@ringtide/common";
import { type CertificateFiles, type CertificateValidity, type KeyMaterial, readKeyMaterial } from "./key-material.ts";

/** How often the files are checked for changes. */
const POLL_MS = 10_000;
const DAY_MS = 24 * 60 * 60 * 1000;
/** How long before a certificate expires the warnings start. */
const WARN_BEFORE_MS = 30 * DAY_MS;
/** Nodes reconnect far more often than this, so an older rejection is of a peer that has stopped. */
const REJECTION_MS = 30_000;

export function certificateState(
  { fromMs, untilMs }: CertificateValidity,
  nowMs: number,
): "valid" | "expiring" | "expired" | "not-yet-valid" {
  if (nowMs < fromMs) return "not-yet-valid";
  if (nowMs > untilMs) return "expired";
  return untilMs - nowMs <= WARN_BEFORE_MS ? "expiring" : "valid";
}

/** A peer whose certificate this node did not accept. */
interface Rejection {
  readonly address: Address;
  readonly reason: string;
}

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
  #warnedStates = "";
  readonly #rejections = new Map<string, { readonly rejection: Rejection; readonly atMs: number }>();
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

  get status(): { readonly chain: readonly CertificateValidity[]; readonly rejected: readonly Rejection[] } {
    return {
      chain: this.#current.chain,
      rejected: Array.from(this.#rejections.values(), ({ rejection }) => rejection),
    };
  }

  /** Records why a peer's certificate was rejected, or that it was accepted. */
  recordVerification(address: Address, reason: string | undefined): void {
    const key = addressText(address);
    if (reason === undefined) this.#rejections.delete(key);
    else this.#rejections.set(key, { rejection: { address, reason }, atMs: this.#options.clock.monotonicMs() });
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
    for (const [key, { atMs }] of this.#rejections)
      if (clock.monotonicMs() - atMs > REJECTION_MS) this.#rejections.delete(key);
    const stamp = await stampOf(files);
    // The three files do not change atomically, so wait until they are the same in two consecutive checks.
    const isSettled = stamp === this.#lastStamp;
    this.#lastStamp = stamp;
    if (isSettled && stamp !== this.#usedStamp) {
      try {
        this.#current = await readKeyMaterial(files, host, clock.wallMs());
        this.#usedStamp = stamp;
        this.#warnAtMs = Number.NEGATIVE_INFINITY;
        const untilMs = Math.min(...this.#current.chain.map((certificate) => certificate.untilMs));
        logger.info("certificate reloaded; new connections use it", { until: dateText(untilMs) });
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

  /** Logs each certificate that is invalid or expires soon: when that changes, and once per day. */
  #warnOfEnd(): void {
    const { clock, logger } = this.#options;
    const { chain } = this.#current;
    const states = chain.map((certificate) => certificateState(certificate, clock.wallMs()));
    if (clock.monotonicMs() < this.#warnAtMs && states.join() === this.#warnedStates) return;
    this.#warnAtMs = clock.monotonicMs() + DAY_MS;
    this.#warnedStates = states.join();
    for (const [i, { file, subject, fromMs, untilMs }] of chain.entries()) {
      const fields = { file, subject, from: dateText(fromMs), until: dateText(untilMs) };
      if (states[i] === "expiring") logger.warn("the certificate expires soon: renew it", fields);
      if (states[i] === "expired")
        logger.error("the certificate has expired: other nodes and clients refuse it", fields);
      if (states[i] === "not-yet-valid") logger.error("the certificate is not valid yet: check the clock", fields);
    }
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
