import {
  asRingtideError,
  type Clock,
  type Disk,
  hasCode,
  type Kv,
  type Logger,
  type OpenKv,
  type RingtideError,
  type Timer,
} from "@ringtide/common";

export interface NodeStoreOptions {
  readonly disk: Disk;
  readonly openKv: OpenKv;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly dataDirectory: string;
}

const LOOK_MS = 1000;

/**
 * The node's key-value store, which also locks the data directory. If it is damaged, a new store is built next to it.
 * The new store holds the lock, and replaces the damaged one once it is complete. The damaged store is never modified,
 * and is kept until the node serves from the new one.
 */
export class NodeStore {
  readonly #options: NodeStoreOptions;
  #kv: Kv;
  #isOpen = true;
  #damage: RingtideError | undefined;
  #timer: Timer | undefined;
  #removal: Promise<void> = Promise.resolve();
  #isClosed = false;

  private constructor(options: NodeStoreOptions, kv: Kv, damage: RingtideError | undefined) {
    this.#options = options;
    this.#kv = kv;
    this.#damage = damage;
  }

  static async open(options: NodeStoreOptions): Promise<NodeStore> {
    const { disk, openKv, dataDirectory } = options;
    const { live, fresh } = placesIn(dataDirectory);
    // The process died between the two renames in `replaceDamaged`.
    if ((await disk.stat(live)) === undefined && (await disk.stat(fresh)) !== undefined) {
      await disk.rename(fresh, live);
      await disk.syncDir(dataDirectory);
    }
    await removeUnfinished(options);
    try {
      return new NodeStore(options, await openKv(live), undefined);
    } catch (error) {
      if (!hasCode(error, "DISK_CORRUPT")) throw error;
      return new NodeStore(options, await openFresh(options, error), error);
    }
  }

  get kv(): Kv {
    return this.#kv;
  }

  /** The damage found in the node's store. While it is set, `kv` is the replacement store. */
  get damage(): RingtideError | undefined {
    return this.#damage;
  }

  /** Treats the store as damaged although it could be opened. */
  async distrust(damage: RingtideError): Promise<void> {
    await this.#closeKv();
    this.#kv = await openFresh(this.#options, damage);
    this.#isOpen = true;
    this.#damage = damage;
  }

  async #closeKv(): Promise<void> {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    await this.#kv.close();
  }

  /** Replaces the damaged store with `this.kv`, which must be fully rebuilt. */
  async replaceDamaged(): Promise<void> {
    const { disk, openKv, logger, dataDirectory } = this.#options;
    const { live, fresh, damaged } = placesIn(dataDirectory);
    await this.#closeKv();
    // From here on the new store is authoritative. After a crash, `open` finishes the renames.
    this.#damage = undefined;
    await disk.removeDir(damaged);
    await disk.rename(live, damaged);
    await disk.syncDir(dataDirectory);
    await disk.rename(fresh, live);
    await disk.syncDir(dataDirectory);
    this.#kv = await openKv(live);
    this.#isOpen = true;
    logger.info("the key-value store was rebuilt", { damaged });
  }

  /** Removes the damaged store once `isWhole` returns true. */
  async keepDamagedUntil(isWhole: () => boolean): Promise<void> {
    const { damaged } = placesIn(this.#options.dataDirectory);
    if ((await this.#options.disk.stat(damaged)) !== undefined) this.#look(damaged, isWhole);
  }

  #look(damaged: string, isWhole: () => boolean): void {
    if (this.#isClosed) return;
    const { clock, disk, logger } = this.#options;
    this.#timer = clock.setTimer(LOOK_MS, () => {
      if (!isWhole()) {
        this.#look(damaged, isWhole);
        return;
      }
      this.#removal = disk.removeDir(damaged).then(
        () => logger.info("removed the damaged key-value store, which is no longer needed", { removed: damaged }),
        (error: unknown) => {
          const { code, message } = asRingtideError(error);
          logger.warn("the damaged key-value store could not be removed", { code, reason: message });
        },
      );
    });
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    await this.#removal;
    await this.#closeKv();
    if (this.#damage !== undefined) await removeUnfinished(this.#options);
  }
}

function placesIn(dataDirectory: string) {
  const live = `${dataDirectory}/kv`;
  return { live, fresh: `${live}.new`, damaged: `${live}.damaged` };
}

/**
 * Removes an incomplete new store, but keeps the data files that were fetched for it. Throws DATA_DIR_IN_USE if another
 * process is building the store.
 */
async function removeUnfinished({ disk, openKv, dataDirectory }: NodeStoreOptions): Promise<void> {
  const { fresh } = placesIn(dataDirectory);
  if ((await disk.stat(fresh)) === undefined) return;
  try {
    await (await openKv(fresh)).close();
  } catch (error) {
    if (!hasCode(error, "DISK_CORRUPT")) throw error;
  }
  await disk.removeDir(fresh);
}

/** Opens the store that will replace a damaged one. */
function openFresh({ openKv, logger, dataDirectory }: NodeStoreOptions, damage: RingtideError): Promise<Kv> {
  logger.error("the key-value store is damaged", { code: damage.code, reason: damage.message });
  return openKv(placesIn(dataDirectory).fresh);
}
