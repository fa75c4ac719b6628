import { parseKeep, Repository, tidy, verify } from "@ringtide/backup";
import { asRingtideError, type ErrorCode, sleep } from "@ringtide/common";
import type { ObjectStore } from "@ringtide/object-store";
import type { Machine, Process } from "../../ports/world.ts";
import type { SeededRandom } from "../../random/seeded-random.ts";
import { Violation } from "../checks/violation.ts";
import type { PlainFaultsOptions } from "../plain-cluster.ts";
import { SimStore } from "../sim-store.ts";
import { type BackupSite, SAFE } from "./backup-site.ts";
import type { Span } from "./written-points.ts";

/** A completed backup, with a copy of the store taken when its manifest appeared. */
export interface Made extends Span {
  readonly number: number;
  readonly store: ObjectStore;
}

const MEAN_GAP_MS = 4000;
/** Longer than nodes keep the hard links of a backup. */
const LONGEST_PAUSE_MS = 80_000;
/** Errors that a program may fail with while the cluster and the store have faults. */
const EXPECTED: readonly ErrorCode[] = [
  ...(["BACKUP_INCOMPLETE", "CONSISTENCY_UNAVAILABLE", "DISK_FULL", "OVERLOADED", "NOT_FORMED"] as const),
  ...(["NET_UNREACHABLE", "NET_TIMEOUT", "NET_CLOSED", "SHUTTING_DOWN", "NO_LEADER", "UNSUPPORTED"] as const),
];

/**
 * Runs backups continuously on two machines and pruning on a third. Kills and pauses these programs, and makes the
 * store fail.
 */
export class BackupPrograms {
  readonly made: Made[] = [];
  /** The first violation or unexpected error. */
  failure: unknown;
  readonly #site: BackupSite;
  readonly #random: SeededRandom;
  readonly #options: PlainFaultsOptions;
  readonly #machines: readonly Machine[];
  readonly #judge: Process;
  /** For each object written, the start time of the run that wrote it. */
  readonly #beginnings = new WeakMap<Uint8Array, number>();
  #isOver = false;

  constructor(site: BackupSite, random: SeededRandom, options: PlainFaultsOptions) {
    this.#site = site;
    this.#random = random;
    this.#options = options;
    this.#machines = ["backup1", "backup2", "tidy"].map((name) => site.cluster.world.addMachine(name));
    this.#judge = site.cluster.addClientProcess();
    site.store.onCreated = (url, bytes) => {
      const number = /steps\/(\d+)$/.exec(url)?.[1];
      if (number !== undefined) this.#judgeStep(Number(number), bytes).catch((error: unknown) => this.#fail(error));
    };
  }

  start(): void {
    this.#site.store.lossChance = this.#random.pick([0, 0.02, 0.1]);
    for (const machine of this.#machines) this.#startOn(machine);
    this.#nextFault();
  }

  #fail(error: unknown): void {
    this.failure ??= error;
  }

  #startOn(machine: Machine): void {
    const process = machine.start();
    const keep = parseKeep(this.#random.pick(["1", "3"]));
    const once = () => (machine.name === "tidy" ? this.#tidy(process, keep) : this.#backUp(process));
    const again = async () => {
      while (!this.#isOver) {
        await once().catch((thrown: unknown) => {
          const error = asRingtideError(thrown);
          if (!EXPECTED.includes(error.code)) throw error;
          this.#options.coverage.add(`run failed: ${error.code}`);
        });
        await sleep(process.clock, process.random.between(0, 3000));
      }
    };
    again().catch((error: unknown) => this.#fail(error));
  }

  async #backUp(process: Process): Promise<void> {
    const site = this.#site;
    const beganMs = site.cluster.world.nowMs;
    const store = site.store.open(SAFE, process);
    const create: ObjectStore["create"] = (name, bytes) => {
      this.#beginnings.set(bytes, beganMs);
      return store.create(name, bytes);
    };
    // The low rate stretches a backup over seconds, so that faults can hit it.
    const bytesPerSecond = process.random.pick([2000, 1_000_000]);
    const { backup } = await site.backUp(process, { store: { ...store, create }, bytesPerSecond });
    this.#options.coverage.add("backup created");
    if (!this.made.some(({ number }) => number === backup.number))
      throw new Violation("a backup that has ended well is listed", `backup ${backup.number} never was`);
  }

  async #tidy(process: Process, keep: ReturnType<typeof parseKeep>): Promise<void> {
    if (this.made.length === 0) return;
    const { removed } = await tidy(await Repository.open(this.#site.optionsOf(process)), keep);
    this.#options.coverage.add("backup removed", removed.length);
  }

  /** Verifies the store in its current state. */
  async #judgeStep(number: number, bytes: Uint8Array): Promise<void> {
    const { world } = this.#site.cluster;
    const copy = new SimStore(world);
    for (const [name, object] of this.#site.store.objects) copy.objects.set(name, object);
    const [store, endedMs] = [copy.view(SAFE), world.nowMs];
    const repository = await Repository.open(this.#site.optionsOf(this.#judge, store));
    const { backups, faults } = await verify(repository, { isDeep: false });
    if (faults.length > 0) throw new Violation("each backup that is listed has its files", JSON.stringify(faults[0]));
    const beganMs = this.#beginnings.get(bytes);
    if (beganMs === undefined) return;
    if (backups.includes(number)) this.made.push({ number, store, beganMs, endedMs });
    else this.#options.coverage.add("freed number taken");
  }

  #nextFault(): void {
    this.#after(-Math.log(1 - this.#random.unit()) * MEAN_GAP_MS, () => {
      const machine = this.#random.pick(this.#machines);
      const name = this.#random.pick([this.#kill, this.#pause, this.#pause, this.#loseStore]).call(this, machine);
      if (name !== undefined) {
        this.#options.say(`${name} (${machine.name})`);
        this.#options.coverage.add(name);
      }
      this.#nextFault();
    });
  }

  #kill(machine: Machine): string | undefined {
    if (machine.process === undefined) return undefined;
    machine.kill();
    this.#after(this.#random.between(0, 2000), () => this.#startOn(machine));
    return "program killed";
  }

  #pause({ process }: Machine): string | undefined {
    if (process === undefined || process.owner.isPaused) return undefined;
    process.pause();
    this.#after(this.#random.between(100, this.#random.pick([8000, 8000, LONGEST_PAUSE_MS])), () => process.resume());
    return "program paused";
  }

  #loseStore(): string {
    const { store } = this.#site;
    store.refusal = this.#random.pick(["NET_UNREACHABLE", "DISK_FULL"] as const);
    this.#after(this.#random.between(100, 4000), () => {
      store.refusal = undefined;
    });
    return "store away";
  }

  #after(delayMs: number, act: () => void): void {
    this.#site.cluster.world.network.owner.after(delayMs, "fault of a backup", () => {
      if (!this.#isOver) act();
    });
  }

  /** Starts no further runs, and resumes the paused ones. */
  stop(): void {
    this.#isOver = true;
    this.#site.store.lossChance = 0;
    this.#site.store.refusal = undefined;
    for (const { process } of this.#machines) process?.resume();
  }

  end(): void {
    for (const machine of this.#machines) machine.kill();
  }
}
