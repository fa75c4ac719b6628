import {
  asRingtideError,
  type Disk,
  Exclusive,
  type GroupNumber,
  groupName,
  makeDirectory,
  readTextIfThere,
  utf8Bytes,
} from "@ringtide/common";
import type { GroupDisks } from "../base/group-disks.ts";
import type { DiskLevel } from "../base/liveness-report.ts";
import { PeriodicTask, type TaskPorts } from "../base/periodic-task.ts";
import type { SnapshotExporter } from "../group/group-replica.ts";
import type { ClusterTime } from "../health/cluster-time.ts";

interface QuarantineParts extends TaskPorts {
  readonly disk: Disk;
  readonly time: Pick<ClusterTime, "nowMs" | "isSure">;
  readonly disks: GroupDisks;
  /** The first data directory, which has the marks. */
  readonly dataDirectory: string;
  readonly diskLevel: () => DiskLevel;
}

/** The status of a replica that differed from the others. */
interface Mark {
  /** `begun`: it is being replaced. `done`: it was replaced. `out`: it differed again, and needs operator action. */
  readonly is: "begun" | "done" | "out";
  /** Wall clock time. */
  readonly sinceMs: number;
  /**
   * The replica has been replaced as soon as its state digest agrees with a majority. Always set on a new mark. Releases
   * up to 0.4.0 read it in the same way, but set it only after a snapshot, because they did not invalidate digests.
   */
  readonly isReplaced?: boolean;
}

const DAY_MS = 24 * 60 * 60 * 1000;
const KEEP_MS = 7 * DAY_MS;
const LOOK_EVERY_MS = 60_000;
const FOLDER = "aside";
const MARKS = "marks.json";

/**
 * Records replicas that differed from the others, and keeps their former states as snapshots (hard links and one small
 * file), because the majority may have been wrong. A state is removed after 7 days, or when disk space is low.
 */
export class Quarantine {
  readonly task: PeriodicTask;
  readonly #parts: QuarantineParts;
  #marks: ReadonlyMap<GroupNumber, Mark> = new Map();
  readonly #writing = new Exclusive();
  #count = 0;

  constructor(parts: QuarantineParts) {
    this.#parts = parts;
    this.task = new PeriodicTask(parts, {
      name: "prune_quarantine",
      failureMessage: "failed to remove former states of replicas",
      intervalMs: LOOK_EVERY_MS,
      run: () => this.#prune(),
    });
  }

  async start(): Promise<void> {
    const { disk, dataDirectory } = this.#parts;
    try {
      const text = await readTextIfThere(disk, `${dataDirectory}/${FOLDER}/${MARKS}`);
      if (text !== undefined) this.#marks = new Map(JSON.parse(text) as [GroupNumber, Mark][]);
    } catch (error) {
      this.#parts.logger.warn("failed to read the list of replicas that differed", { reason: String(error) });
    }
  }

  /** The groups whose replica must not be used, according to the marks, which survive a restart. */
  get unusable(): readonly GroupNumber[] {
    return Array.from(this.#marks).flatMap(([group, { is }]) => (is === "done" ? [] : [group]));
  }

  /** The number of former states that are kept. */
  get count(): number {
    return this.#count;
  }

  /** Whether the replica stays out of service until an operator acts. */
  isOut(group: GroupNumber): boolean {
    return this.#marks.get(group)?.is === "out";
  }

  /** Whether an older release took the replica out of service, for a difference that its state digest may not show. */
  hasOldMark(group: GroupNumber): boolean {
    const mark = this.#marks.get(group);
    return mark !== undefined && mark.is !== "done" && mark.isReplaced !== true;
  }

  /**
   * Marks a replica as being replaced, and tries to keep its current state. Call it once its state digest
   * differs, and repeatedly until it is replaced. Returns false if the replica must stay out of service, because it was
   * already replaced in the last 24 hours.
   */
  async begin(group: GroupNumber, exporter: SnapshotExporter): Promise<boolean> {
    const { clock, logger } = this.#parts;
    const mark = this.#marks.get(group);
    if (mark !== undefined && this.hasOldMark(group)) await this.#mark(group, { ...mark, isReplaced: true });
    if (mark?.is === "out") return false;
    if (mark?.is === "begun") return true;
    const sinceMs = Math.round(clock.wallMs());
    if (mark !== undefined && Math.abs(sinceMs - mark.sinceMs) < DAY_MS) {
      await this.#mark(group, { is: "out", sinceMs, isReplaced: true });
      logger.error("a replica differs again within a day; it stays out of service and needs operator action", {
        group: groupName(group),
      });
      return false;
    }
    // In the other order, a crash in between would let the state be replaced without being kept.
    await this.keep(group, exporter);
    await this.#mark(group, { is: "begun", sinceMs, isReplaced: true });
    return true;
  }

  /** Keeps a replica's current state. A failure is only logged. */
  async keep(group: GroupNumber, exporter: SnapshotExporter): Promise<void> {
    const { time, logger, disks } = this.#parts;
    const path = `${disks.directoryOf(group)}/${FOLDER}/${group}-${Math.round(time.nowMs)}`;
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
      const manifest = await exporter.exportSnapshot(path, { allowsDamaged: true });
      await disk.replaceFile(`${path}/manifest.json`, utf8Bytes(JSON.stringify(manifest)));
      this.#count++;
    } catch (error) {
      await disk.removeDir(path);
      throw error;
    }
  }

  /** Records that the replica has the same state as the others again. */
  async finish(group: GroupNumber): Promise<void> {
    const mark = this.#marks.get(group);
    if (mark === undefined || mark.is === "done") return;
    const { clock, logger } = this.#parts;
    await this.#mark(group, { is: "done", sinceMs: Math.round(clock.wallMs()) });
    logger.info("a replica that differed agrees with the others again", { group: groupName(group) });
  }

  /** Forgets the groups of which this node no longer has a replica. */
  async forgetOthers(groups: ReadonlySet<GroupNumber>): Promise<void> {
    for (const group of this.#marks.keys()) if (!groups.has(group)) await this.#mark(group, undefined);
  }

  #mark(group: GroupNumber, mark: Mark | undefined): Promise<void> {
    return this.#writing.run(() => this.#write(group, mark));
  }

  async #write(group: GroupNumber, mark: Mark | undefined): Promise<void> {
    const { disk, dataDirectory } = this.#parts;
    const directory = `${dataDirectory}/${FOLDER}`;
    const marks = new Map(this.#marks);
    if (mark === undefined) marks.delete(group);
    else marks.set(group, mark);
    await makeDirectory(disk, directory);
    await disk.replaceFile(`${directory}/${MARKS}`, utf8Bytes(JSON.stringify([...marks])));
    this.#marks = marks;
  }

  async #prune(): Promise<void> {
    const { disk, disks, time, diskLevel, logger } = this.#parts;
    const states: { readonly directory: string; readonly name: string }[] = [];
    for (const directory of disks.directories.map((one) => `${one}/${FOLDER}`)) {
      const names = (await disk.stat(directory)) === undefined ? [] : await disk.list(directory);
      for (const name of names) if (name !== MARKS) states.push({ directory, name });
    }
    this.#count = states.length;
    for (const { directory, name } of states) {
      const [group = 0, sinceMs = 0] = name.split("-").map(Number);
      // Until the replica is replaced, it shares the files, so removing them would free no space.
      const isUsed = this.#marks.get(group)?.is === "begun";
      const isOld = time.isSure && time.nowMs - sinceMs >= KEEP_MS;
      if (isUsed || (diskLevel() === 0 && !isOld)) continue;
      await disk.removeDir(`${directory}/${name}`);
      this.#count--;
      logger.info("the former state of a replica was removed", { directory: `${directory}/${name}` });
    }
  }
}
