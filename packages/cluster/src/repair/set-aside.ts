import {
  asRingtideError,
  type Clock,
  type Disk,
  type GroupNumber,
  groupName,
  type Logger,
  makeDirectory,
  readTextIfThere,
  utf8Bytes,
} from "@ringtide/common";
import type { DiskLevel } from "../base/proof-of-life.ts";
import type { SnapshotExporter } from "../group/group-replica.ts";

interface SetAsideParts {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly directory: string;
  readonly diskLevel: () => DiskLevel;
}

/** What happened to the state of a replica that differed from the others. */
interface Mark {
  /** `begun`: it is being replaced. `done`: it was. `out`: it differed again, and a person has to look. */
  readonly is: "begun" | "done" | "out";
  /** By the wall clock. */
  readonly sinceMs: number;
}

const DAY_MS = 24 * 60 * 60 * 1000;
const KEEP_MS = 7 * DAY_MS;
const LOOK_EVERY_MS = 60_000;
const MARKS = "marks.json";

/**
 * Remembers replicas that differed from the others, and keeps their former states as snapshots: hard links and one small
 * file. The majority may have been wrong. The states go after 7 days, or when the disk needs the room.
 */
export class SetAside {
  readonly #parts: SetAsideParts;
  #marks: ReadonlyMap<GroupNumber, Mark> = new Map();
  /** How many states are kept. */
  #count = 0;
  #nextLookMs = 0;
  #tidying: Promise<void> | undefined;

  constructor(parts: SetAsideParts) {
    this.#parts = parts;
  }

  async start(): Promise<void> {
    const { disk, directory } = this.#parts;
    try {
      const text = await readTextIfThere(disk, `${directory}/${MARKS}`);
      if (text !== undefined) this.#marks = new Map(JSON.parse(text) as [GroupNumber, Mark][]);
    } catch (error) {
      this.#parts.logger.warn("marks cannot be read", { reason: String(error) });
    }
  }

  /** The groups whose replica must not be used, as far as was known before the start. */
  get unusable(): readonly GroupNumber[] {
    return Array.from(this.#marks).flatMap(([group, { is }]) => (is === "done" ? [] : [group]));
  }

  /** How many former states of replicas are kept. */
  get count(): number {
    return this.#count;
  }

  /** The replica stays out until somebody has looked after it. */
  isOut(group: GroupNumber): boolean {
    return this.#marks.get(group)?.is === "out";
  }

  /**
   * Call it before the state of a replica is replaced, and again until that is done. Keeps the present state if it can.
   * Returns false when the replica has to stay out, because its state was replaced within the last day.
   */
  async begin(group: GroupNumber, exporter: SnapshotExporter): Promise<boolean> {
    const { clock, logger } = this.#parts;
    const mark = this.#marks.get(group);
    if (mark?.is === "out") return false;
    if (mark?.is === "begun") return true;
    const sinceMs = Math.round(clock.wallMs());
    if (mark !== undefined && sinceMs - mark.sinceMs < DAY_MS) {
      await this.#mark(group, { is: "out", sinceMs });
      logger.error("a replica differs again within a day: it stays out of service, and somebody has to look", {
        group: groupName(group),
      });
      return false;
    }
    await this.#mark(group, { is: "begun", sinceMs });
    await this.keep(group, exporter);
    return true;
  }

  /** Keeps the present state of a replica if it can. */
  async keep(group: GroupNumber, exporter: SnapshotExporter): Promise<void> {
    const { clock, logger, directory } = this.#parts;
    const path = `${directory}/${group}-${Math.round(clock.wallMs())}`;
    await this.#export(path, exporter).then(
      () => logger.warn("the state of a replica is kept aside", { group: groupName(group), directory: path }),
      (error: unknown) => {
        const { code, message } = asRingtideError(error);
        logger.warn("the state of a replica cannot be kept", { group: groupName(group), code, reason: message });
      },
    );
  }

  async #export(path: string, exporter: SnapshotExporter): Promise<void> {
    const { disk } = this.#parts;
    try {
      const manifest = await exporter.exportSnapshot(path);
      await disk.replaceFile(`${path}/manifest.json`, utf8Bytes(JSON.stringify(manifest)));
      this.#count++;
    } catch (error) {
      await disk.removeDir(path);
      throw error;
    }
  }

  /** The replica has the state of the others. */
  async finish(group: GroupNumber): Promise<void> {
    const mark = this.#marks.get(group);
    if (mark === undefined || mark.is === "done") return;
    const { clock, logger } = this.#parts;
    await this.#mark(group, { is: "done", sinceMs: Math.round(clock.wallMs()) });
    logger.info("a replica that differed has the state of the others", { group: groupName(group) });
  }

  /** Forgets the groups of which this node has no replica any more. */
  async forgetOthers(groups: ReadonlySet<GroupNumber>): Promise<void> {
    for (const group of this.#marks.keys()) if (!groups.has(group)) await this.#mark(group, undefined);
  }

  async #mark(group: GroupNumber, mark: Mark | undefined): Promise<void> {
    const { disk, directory } = this.#parts;
    const marks = new Map(this.#marks);
    if (mark === undefined) marks.delete(group);
    else marks.set(group, mark);
    await makeDirectory(disk, directory);
    await disk.replaceFile(`${directory}/${MARKS}`, utf8Bytes(JSON.stringify([...marks])));
    this.#marks = marks;
  }

  /** Called often. */
  tick(): void {
    const { clock, logger } = this.#parts;
    if (this.#tidying !== undefined || clock.monotonicMs() < this.#nextLookMs) return;
    this.#nextLookMs = clock.monotonicMs() + LOOK_EVERY_MS;
    this.#tidying = this.#tidy()
      .catch((error: unknown) => logger.warn("states that were kept aside stay longer", { reason: String(error) }))
      .finally(() => {
        this.#tidying = undefined;
      });
  }

  async #tidy(): Promise<void> {
    const { disk, clock, directory, diskLevel, logger } = this.#parts;
    const names = (await disk.stat(directory)) === undefined ? [] : await disk.list(directory);
    this.#count = names.filter((name) => name !== MARKS).length;
    for (const name of names) {
      const [group = 0, sinceMs = 0] = name.split("-").map(Number);
      // The one that is being made has its mark already.
      const isUsed = name === MARKS || this.#marks.get(group)?.is === "begun";
      if (isUsed || (diskLevel() === 0 && clock.wallMs() - sinceMs < KEEP_MS)) continue;
      await disk.removeDir(`${directory}/${name}`);
      this.#count--;
      logger.info("the former state of a replica was removed", { directory: `${directory}/${name}` });
    }
  }

  async close(): Promise<void> {
    await this.#tidying;
  }
}
