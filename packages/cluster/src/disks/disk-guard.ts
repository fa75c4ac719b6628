import { asRingtideError, type Timer } from "@ringtide/common";
import { directoriesOf, isInside } from "../base/group-disks.ts";
import type { ClusterOptions } from "../base/options.ts";
import { IDENTITY_FILE } from "../formation/identity.ts";
import type { PendingCall, SyncWatch } from "../health/disk-watch.ts";
import { diskFailure } from "./failures.ts";
import { markerPath } from "./marker.ts";

const INTERVAL_MS = 1000;
/** Counted in checks, not in time, so that a process that was paused does not blame its disk. */
const HUNG_AFTER_CHECKS = 60;

/**
 * Ends a node with several data directories when one of them vanishes or hangs. Its replicas could no longer flush, which
 * keeps the shared log from being truncated, and hung calls use up the threads that the other disks need.
 */
export class DiskGuard {
  readonly #options: ClusterOptions;
  readonly #syncs: Pick<SyncWatch, "oldestPending">;
  /** The checks of markers that have not returned, by directory. */
  readonly #probes = new Map<string, PendingCall>();
  #suspect: { readonly call: PendingCall; checks: number } | undefined;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(options: ClusterOptions, syncs: Pick<SyncWatch, "oldestPending">) {
    this.#options = options;
    this.#syncs = syncs;
  }

  start(): void {
    if (this.#isStopped || directoriesOf(this.#options).length === 1) return;
    this.#timer = this.#options.ports.clock.setTimer(INTERVAL_MS, () => {
      this.#checkHung();
      for (const directory of directoriesOf(this.#options)) this.#probe(directory);
      this.start();
    });
  }

  /** Throws DISK_IO unless the directory still has its marker. An empty mount point would accept files too. */
  async requireMounted(directory: string): Promise<void> {
    const { ports, dataDirectory } = this.#options;
    const path = directory === dataDirectory ? `${directory}/${IDENTITY_FILE}` : markerPath(directory);
    const found = await ports.disk.stat(path).catch((error: unknown) => {
      throw diskFailure(this.#options, directory, asRingtideError(error).message);
    });
    if (found === undefined) throw diskFailure(this.#options, directory, `${path} has disappeared`);
  }

  #probe(directory: string): void {
    if (this.#probes.has(directory)) return;
    this.#probes.set(directory, { path: directory, sinceMs: this.#options.ports.clock.monotonicMs() });
    this.requireMounted(directory).then(
      () => this.#probes.delete(directory),
      (error: unknown) => this.#fail(asRingtideError(error)),
    );
  }

  /** Only the oldest call counts: later ones may just be waiting for a thread. */
  #checkHung(): void {
    const calls = [this.#syncs.oldestPending(), ...this.#probes.values()].filter((call) => call !== undefined);
    const [call] = calls.sort((a, b) => a.sinceMs - b.sinceMs);
    if (call !== this.#suspect?.call) this.#suspect = call && { call, checks: 0 };
    if (this.#suspect === undefined || ++this.#suspect.checks <= HUNG_AFTER_CHECKS) return;
    const { path } = this.#suspect.call;
    const { dataDirectory, logDirectory } = this.#options;
    // The log is as essential as the first directory, and may be outside all of them.
    const isLog = path === logDirectory || isInside(path, logDirectory);
    const directory = directoriesOf(this.#options).find((one) => path === one || isInside(path, one));
    const places = isLog ? { dataDirectory: directory ?? logDirectory } : { dataDirectory };
    const what = `the disk has not answered a call on ${path} for ${HUNG_AFTER_CHECKS} s`;
    this.#fail(diskFailure(places, directory ?? logDirectory, what, true));
  }

  #fail(error: Error): void {
    if (this.#isStopped) return;
    this.stop();
    this.#options.onFatal(error);
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }
}
