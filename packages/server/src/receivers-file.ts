import { readFileSync, type Stats, statSync } from "node:fs";
import { stat } from "node:fs/promises";
import { asRingtideError, type Clock, type Logger, RingtideError } from "@ringtide/common";
import { decodeReceivers, MAX_RECEIVERS_FILE_BYTES, parseReceivers, type ReceiversConfig } from "@ringtide/session";

const POLL_MS = 1000;

/**
 * Follows alert_receivers_file. An invalid file leaves the previous receivers in place. It does not prevent a start
 * either, because the node may restart long after the mistake was made.
 */
export class ReceiversFile {
  readonly #logger: Logger;
  #config: ReceiversConfig;

  constructor(file: string, clock: Clock, logger: Logger) {
    this.#logger = logger;
    this.#config = { file, receivers: new Map() };
    this.#reread();
    this.#poll(clock, "");
  }

  get config(): ReceiversConfig {
    return this.#config;
  }

  /** Reads this file now, and follows it from then on. If it is invalid, throws and changes nothing. */
  load(file: string): void {
    const receivers = readReceivers(file);
    if (receivers.size > 0 || this.#config.receivers.size > 0)
      this.#logger.info("alert receivers loaded", { file, receivers: [...receivers.keys()] });
    this.#config = { file, receivers };
  }

  #reread(): void {
    try {
      this.load(this.#config.file);
    } catch (cause) {
      const error = asRingtideError(cause).message;
      if (error !== this.#config.error) this.#logger.error("failed to load alert receivers", { reason: error });
      this.#config = { ...this.#config, error };
    }
  }

  /** Polls, because a watcher misses a file that does not exist yet, or that Kubernetes replaces through a link. */
  #poll(clock: Clock, known: string): void {
    const versionOf = ({ ino, size, ctimeMs }: Stats) => `${ino} ${size} ${ctimeMs}`;
    const check = async () => {
      const version = await stat(this.#config.file).then(versionOf, String);
      if (version !== known || this.#config.error !== undefined) this.#reread();
      this.#poll(clock, version);
    };
    clock.setTimer(POLL_MS, () => void check());
  }
}

function readReceivers(file: string): ReceiversConfig["receivers"] {
  try {
    const stats = statSync(file, { throwIfNoEntry: false });
    if (stats === undefined) return new Map();
    if (!stats.isFile() || stats.size > MAX_RECEIVERS_FILE_BYTES)
      throw new Error(`expected a file of at most ${MAX_RECEIVERS_FILE_BYTES / 1024} KiB`);
    return parseReceivers(decodeReceivers(readFileSync(file)));
  } catch (error) {
    throw new RingtideError("CONFIG_INVALID_VALUE", `${file}: ${asRingtideError(error).message}`);
  }
}
