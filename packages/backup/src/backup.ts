import { withEarlierProgress } from "@ringtide/cluster";
import { asRingtideError, groupName, hasCode, RingtideError, randomId, sleep, VERSION } from "@ringtide/common";
import type { BackupPlan } from "@ringtide/proto";
import { Links } from "./links.ts";
import { type Backup, checkStep, coversAll, FORMAT, type Manifest, metaOf, sizeOf } from "./manifest.ts";
import { isPassing, Nodes, type NodesOptions } from "./nodes.ts";
import { requireRoom } from "./progress.ts";
import { type History, newId, Repository, type RepositoryOptions, refused } from "./repository.ts";
import { MIN_ATTEMPTS, withRetries } from "./retrying-store.ts";
import { Sending, type SendingOptions } from "./sending.ts";
import { Uploads } from "./uploads.ts";

export interface BackupOptions extends RepositoryOptions, NodesOptions, SendingOptions {
  /** Returns the free disk space, if the store is a directory. */
  readonly freeBytes?: (() => Promise<number>) | undefined;
}

export interface BackupResult {
  readonly backup: Backup;
  /** What this run uploaded: the number of complete files, and the total size of all objects. */
  readonly sent: { readonly files: number; readonly storedBytes: number };
}

const PAUSE_MS = 1000;
/** Ends a run whose hard links keep being released, although each round uploads new files. */
const MAX_ROUNDS = 1000;

/**
 * Backs up a running cluster, including everything acknowledged before the call. Rejects with BACKUP_INCOMPLETE if some
 * groups could not be captured; the next run reuses the uploaded files.
 */
export async function makeBackup(options: BackupOptions): Promise<BackupResult> {
  const nodes = new Nodes(options);
  const links = new Links({ ...options, nodes, run: randomId(options.random) });
  try {
    // An unreachable address is probably wrong, so report it immediately.
    const mayPass = (error: RingtideError) => isPassing(error) && !hasCode(error, "NET_UNREACHABLE");
    const plan = await withRetries(options, mayPass, () => nodes.plan());
    const repository = await Repository.openOrBegin(options);
    if (options.key === undefined)
      options.say(
        "the backup is not encrypted: anyone who can read it gets all rows and password hashes. Use --key-file to encrypt it",
      );
    const result = await new Run(options, repository, nodes, links).run(plan);
    const { beganMs } = result.backup;
    await withRetries(options, isPassing, () =>
      nodes.any({ do: "note", beganMs, sizeBytes: sizeOf(result.backup) }),
    ).catch((error: unknown) =>
      options.say(`could not record the backup in the cluster: ${asRingtideError(error).message}`),
    );
    return result;
  } finally {
    await links.close();
    nodes.close();
  }
}

class Run {
  readonly #options: BackupOptions;
  readonly #repository: Repository;
  readonly #nodes: Nodes;
  readonly #links: Links;
  readonly #sending: Sending;
  /** The time of the last progress, the files uploaded by then, and the rounds that have failed since. */
  #stillSince: { readonly atMs: number; readonly files: number; rounds: number };

  constructor(options: BackupOptions, repository: Repository, nodes: Nodes, links: Links) {
    this.#options = options;
    this.#repository = repository;
    this.#nodes = nodes;
    this.#links = links;
    this.#sending = new Sending(links, options);
    this.#stillSince = { atMs: options.clock.monotonicMs(), files: 0, rounds: 0 };
  }

  async run(first: BackupPlan): Promise<BackupResult> {
    const { cluster, nowMs: beganMs } = first;
    const history = await this.#repository.history();
    await this.#requireSameRows(history, first);
    let uploads = await Uploads.list(this.#repository, history);
    let last = first;
    for (let round = 0; round < MAX_ROUNDS; round++) {
      // Read the meta state after linking, so that it has every storage group and drop that the data groups have.
      if (await this.#links.take(round === 0 ? first : await this.#plan())) last = await this.#plan();
      if (round === 0) await this.#requireRoom(uploads);
      await this.#sending.send(uploads);
      const groups = this.#links.taken.map(({ node: _, ...group }) => group);
      if (!coversAll(groups, cluster.slotStrategy.slotCount)) {
        await this.#pause();
        continue;
      }
      const id = newId(this.#options.random);
      const { tidying } = uploads;
      const when = { beganMs, beganAfter: history.newest, takenMs: last.nowMs };
      const meta = withEarlierProgress(last.meta, first.meta);
      const manifest = { kind: "backup", id, tidying, release: VERSION, cluster, ...when, meta, groups } as const;
      const ended = await this.#commit(manifest, first);
      if (typeof ended === "number") {
        this.#warnOfDrops(first, last);
        return { backup: { ...manifest, number: ended }, sent: this.#sending.sent };
      }
      this.#options.say("the location was pruned during the backup; uploading any removed files again");
      uploads = await Uploads.list(this.#repository, ended);
    }
    throw this.#incomplete();
  }

  #warnOfDrops(first: BackupPlan, last: BackupPlan): void {
    const left = new Set(metaOf(last).storageGroups);
    for (const path of metaOf(first).storageGroups)
      if (!left.has(path)) this.#options.say(`${path} was deleted during the backup and is not included`);
  }

  #plan(): Promise<BackupPlan> {
    return withRetries(this.#options, isPassing, () => this.#nodes.plan());
  }

  /** Pruning cannot tell two clusters' backups apart. Only a restored cluster may share its original's location. */
  async #requireSameRows({ backups }: History, { cluster }: BackupPlan): Promise<void> {
    for (const number of backups.toReversed()) {
      const last = await this.#repository.backup(number).catch((error: unknown) => {
        if (!hasCode(error, "BACKUP_DAMAGED")) throw error;
        this.#options.say(`${error.code}: ${error.message}`);
        return undefined;
      });
      if (last === undefined) continue;
      if (last.cluster.firstUuid === cluster.firstUuid) return;
      const { name, uuid } = last.cluster;
      throw refused(
        `${this.#repository.store.url} holds backups of another cluster, ${name} (${uuid}): use a different location`,
      );
    }
  }

  async #requireRoom(uploads: Uploads): Promise<void> {
    const { freeBytes, store } = this.#options;
    if (freeBytes !== undefined)
      requireRoom(`the backup in ${store.url}`, this.#sending.missingBytes(uploads), await freeBytes());
  }

  /** Waits before the next round, or gives up. */
  async #pause(): Promise<void> {
    const { clock, retryTimeoutMs, signal } = this.#options;
    const { files } = this.#sending.sent;
    if (files > this.#stillSince.files) this.#stillSince = { atMs: clock.monotonicMs(), files, rounds: 0 };
    const isOver = clock.monotonicMs() - this.#stillSince.atMs >= retryTimeoutMs;
    if (++this.#stillSince.rounds >= MIN_ATTEMPTS && isOver) throw this.#incomplete();
    await sleep(clock, PAUSE_MS, signal);
  }

  #incomplete(): RingtideError {
    const troubles = Array.from(this.#links.troubles, ([group, { message }]) => `${groupName(group)}: ${message}`);
    return new RingtideError(
      "BACKUP_INCOMPLETE",
      `no backup was created. ${troubles.join(". ")}. Run 'nodetool doctor' for details. The next run reuses the uploaded files`,
    );
  }

  /** Writes the manifest and returns its number, or the new history if a prune ran since the objects were listed. */
  async #commit(manifest: Manifest, plan: BackupPlan): Promise<number | History> {
    const repository = this.#repository;
    // Never write a manifest that a reader would reject.
    checkStep({ format: FORMAT, ...manifest });
    for (;;) {
      const history = await repository.history();
      if (history.tidying.number !== manifest.tidying) return history;
      // Two clusters may have started using an empty location concurrently.
      await this.#requireSameRows(history, plan);
      const number = history.newest + 1;
      if (!(await repository.addStep(number, manifest))) continue;
      // While this process was suspended, another may have used the number and a prune may have freed it again.
      const after = await repository.history();
      return after.backups.includes(number) ? number : after;
    }
  }
}
