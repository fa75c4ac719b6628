import { Deadline, type GroupNumber, groupName, hasCode, RingtideError, sleep } from "@ringtide/common";
import { type Border, isSameBorder, type ReplicaStorage } from "@ringtide/engine";
import { HeldLinks, type LinkDirectory } from "../snapshot/held-links.ts";
import { type LinksOptions, linksWithoutRoom } from "./kept-files.ts";

export interface RangeLinksOptions extends LinksOptions {
  /** The programs have their own files in it, beside the links. */
  readonly directory: string;
}

/** Asks for the range of a feed in one group. */
export interface RangeRequest {
  readonly feed: number;
  readonly group: GroupNumber;
  readonly end: Border;
  /** Names the directory of the program that copies. */
  readonly copy: string;
  /** A file of the last links that the program found damaged. */
  readonly damaged?: string;
}

export interface LinkedRange {
  readonly directory: string;
  /** Size of the data files. */
  readonly bytes: number;
}

interface Held extends RangeRequest, LinkedRange, LinkDirectory {
  /** The size of each data file, by name. */
  readonly files: ReadonlyMap<string, number>;
  /** It has other files once a snapshot has replaced its state. */
  readonly storage: ReplicaStorage;
  /** Of the storage. A split makes links useless: they have the devices of all parts. */
  readonly epoch: number;
  /** The replica was compared after they were made. */
  isConfirmed: boolean;
}

/** Links are dropped when nobody has asked for them for this long. */
const KEEP_MS = 10 * 60_000;
const RETRY_MS = 100;
/** Not only dots: those are directories above. */
const COPY_NAME = /^(?!\.+$)[\w.-]{1,200}$/;

/**
 * Gives programs beside the node the files of ranges that they copy elsewhere. The files are hard links, so they cost no
 * room while the group has them too, and hold no log.
 */
export class RangeLinks {
  readonly #options: RangeLinksOptions;
  readonly #held: HeldLinks<Held>;
  readonly #closed = new AbortController();

  constructor(options: RangeLinksOptions) {
    this.#options = options;
    const { disk, clock, logger } = options;
    const onRemovalFailure = ({ directory }: Held, error: unknown) =>
      logger.warn("links of a range could not be removed", { directory, reason: String(error) });
    this.#held = new HeldLinks({ disk, clock, keepMs: KEEP_MS, onRemovalFailure });
  }

  /** Removes links from before the restart. */
  async start(): Promise<void> {
    const { disk, directory } = this.#options;
    if ((await disk.stat(directory)) === undefined) return;
    for (const copy of await disk.list(directory)) {
      const links = `${directory}/${copy}/snapshot`;
      if ((await disk.stat(links)) !== undefined) await disk.removeDir(links);
    }
  }

  /**
   * Links the files of a range, or gives the links that are there. Waits up to `timeoutMs` for this replica's files to
   * reach the end of the range, and for a majority that has the same state. NO_CHECKPOINT when that takes longer,
   * BORDER_UNKNOWN when the feed has another range. DISK_CORRUPT while a file is damaged, which the node fetches from
   * another one, and while the replica differs from others: a copy would keep what is wrong.
   */
  async link(request: RangeRequest, timeoutMs: number): Promise<LinkedRange> {
    const path = this.#pathOf(request);
    const { clock, replicas, fitness } = this.#options;
    fitness.requireTrue(request.group);
    const deadline = new Deadline(clock, timeoutMs);
    if (request.damaged !== undefined) await this.#distrust(request, request.damaged);
    for (;;) {
      const { storage } = replicas.require(request.group);
      if (storage === undefined) throw new RingtideError("UNSUPPORTED", "the meta group has no ranges");
      try {
        const held = await this.#held.change(() => this.#linked(request, path, storage));
        await this.#confirm(held, deadline);
        return { directory: held.directory, bytes: held.bytes };
      } catch (error) {
        const isBehind = storage.appliedIndex < request.end.index && hasCode(error, "BORDER_UNKNOWN");
        const isEarly = isBehind || hasCode(error, "NO_CHECKPOINT");
        if (!isEarly || deadline.leftMs <= RETRY_MS) throw error;
      }
      await sleep(clock, RETRY_MS);
    }
  }

  async #confirm(held: Held, deadline: Deadline): Promise<void> {
    if (held.isConfirmed) return;
    const { group } = held;
    try {
      held.isConfirmed = await this.#options.confirmState(group, deadline.leftMs);
    } catch (error) {
      this.#drop(held, "the replica was not confirmed");
      throw error;
    }
    if (held.isConfirmed) return;
    throw new RingtideError(
      "NO_CHECKPOINT",
      `${groupName(group)}: the other replicas have no files yet with which these could be compared`,
    );
  }

  /** Drops the links, and has the group look at its own file, which has the same bytes. */
  async #distrust(request: RangeRequest, name: string): Promise<void> {
    await this.unlink(request);
    await this.#options.replicas.get(request.group)?.storage?.verify(this.#closed.signal, { name });
  }

  async #linked(request: RangeRequest, directory: string, storage: ReplicaStorage): Promise<Held> {
    const { disk, clock, logger } = this.#options;
    const { feed, group, end } = request;
    const known = this.#held.get(directory);
    const isSameState = known?.storage === storage && known.epoch === storage.epoch;
    if (isSameState && known.feed === feed && isSameBorder(known.end, end)) {
      this.#held.touch(known);
      return known;
    }
    await this.#held.remove(directory);
    const { epoch } = storage;
    await storage.exportRange(feed, end, directory);
    const names = (await disk.list(directory)).filter((name) => name.endsWith(".tsfile"));
    const sizeOf = async (name: string) => (await disk.stat(`${directory}/${name}`))?.sizeBytes ?? 0;
    const files = new Map(await Promise.all(names.map(async (name) => [name, await sizeOf(name)] as const)));
    const bytes = files.values().reduce((sum, size) => sum + size, 0);
    const touchedMs = clock.monotonicMs();
    const held = { ...request, directory, bytes, files, storage, epoch, isConfirmed: false, touchedMs };
    this.#held.add(held);
    logger.info("range linked", { group: groupName(group), copy: request.copy, end: end.index, bytes });
    return held;
  }

  /** The links are not needed any more. False when there are none. */
  unlink(request: Pick<RangeRequest, "group" | "copy">): Promise<boolean> {
    const path = this.#pathOf(request);
    return this.#held.change(async () => {
      const isHeld = this.#held.get(path) !== undefined;
      await this.#held.remove(path);
      return isHeld;
    });
  }

  #pathOf({ group, copy }: Pick<RangeRequest, "group" | "copy">): string {
    if (!COPY_NAME.test(copy))
      throw new RingtideError(
        "CONFIG_INVALID_VALUE",
        `'${copy}' names no copy: it takes up to 200 letters, digits, '.', '-' and '_', and not only dots`,
      );
    return `${this.#options.directory}/${copy}/snapshot/${group}`;
  }

  /** The program still copies a range of this feed. */
  keep(feed: number, group: GroupNumber): void {
    for (const held of this.#held.all) if (held.feed === feed && held.group === group) this.#held.touch(held);
  }

  /** Called regularly. Drops links that nobody needs, or that keep files which the disk has no room for. */
  tick(): void {
    for (const held of this.#held.all) {
      const reason = this.#reasonToDrop(held);
      if (reason !== undefined) this.#drop(held, reason);
    }
    for (const held of linksWithoutRoom(this.#held.all, this.#options))
      this.#drop(held, "room is short, and the group has replaced the files");
  }

  #drop(held: Held, reason: string): void {
    this.#options.logger.info("links of a range dropped", { group: groupName(held.group), copy: held.copy, reason });
    this.#held.drop(held);
  }

  #reasonToDrop(held: Held): string | undefined {
    const { group, storage, epoch } = held;
    const { replicas, fitness } = this.#options;
    const now = replicas.get(group)?.storage;
    if (now === undefined) return "this node has no replica of the group any more";
    if (now.epoch !== epoch) return "the group has split";
    if (now !== storage || fitness.differs(group)) return "the state of the replica is replaced";
    return this.#held.isExpired(held) ? "nobody has asked for them for ten minutes" : undefined;
  }

  /** Resolves when nothing is linked or removed any more. */
  close(): Promise<void> {
    this.#closed.abort(new RingtideError("SHUTTING_DOWN", "the node is stopping"));
    return this.#held.idle();
  }
}
