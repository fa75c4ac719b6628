import { forEachConcurrently, hasCode, RingtideError } from "@ringtide/common";
import type { NamedFile } from "@ringtide/proto";
import { backupsToKeep, type Dated, type Keep } from "./keep.ts";
import { filesOf } from "./manifest.ts";
import { type History, newId, type Repository } from "./repository.ts";
import { type Upload, Uploads } from "./uploads.ts";

export interface Tidied {
  readonly kept: readonly number[];
  readonly removed: readonly number[];
  readonly freedBytes: number;
}

interface Plan extends Tidied {
  readonly uploads: readonly Upload[];
}

const REMOVALS_AT_ONCE = 8;
/** A prune starts over whenever a concurrent backup finishes. */
const MAX_ATTEMPTS = 20;

/** Prunes the backups that `keep` does not retain, and the files that only they need. `isTrial` is a dry run. */
export async function tidy(repository: Repository, keep: Keep, { isTrial = false } = {}): Promise<Tidied> {
  const { store, options } = repository;
  if (!isTrial) await repository.requireConditions();
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    const history = await repository.history();
    const plan = await planOf(repository, history, keep);
    if (plan === undefined) continue;
    const { uploads, ...tidied } = plan;
    const kept = new Set(plan.kept);
    const steps = Array.from(history.names).filter(([, of]) => of <= history.newest && !kept.has(of));
    const isTidy =
      uploads.length + history.missing.length === 0 && steps.every(([, of]) => of === history.tidying.number);
    if (isTrial || isTidy) return tidied;
    const number = history.newest + 1;
    const step = { id: newId(options.random), keeps: plan.kept, removes: uploads.map(({ id }) => id) };
    if (!(await repository.addStep(number, { kind: "tidying", ...step }))) continue;
    // While this process was suspended, another may have used the number and a prune may have freed it again. Other
    // processes then ignore this step.
    if ((await repository.history()).tidying.number !== number) continue;
    const names = [...steps.map(([name]) => name), ...uploads.flatMap(({ objects }) => [...objects.keys()])];
    await forEachConcurrently(names, REMOVALS_AT_ONCE, (name) => store.remove(name));
    return tidied;
  }
  throw new RingtideError(
    "OVERLOADED",
    `nothing was pruned because other processes keep writing to ${store.url}: try again later`,
  );
}

/** Returns undefined if a concurrent prune removed a backup. */
async function planOf(repository: Repository, history: History, keep: Keep): Promise<Plan | undefined> {
  const dated: Dated[] = [];
  // Manifests are read twice, because they may not all fit in memory.
  for (const number of history.backups) {
    const step = await repository.step(number).catch(throwWithAdvice);
    if (step === undefined) return undefined;
    if (step.kind === "backup")
      dated.push({ number, beganAfter: step.beganAfter, beganMs: step.beganMs, cluster: step.cluster });
  }
  const kept = backupsToKeep(dated, keep);
  const listed = await Uploads.list(repository, history);
  const needed = new Map<string, NamedFile>();
  for (const number of kept) {
    const backup = await repository.backup(number);
    if (backup === undefined) return undefined;
    for (const file of filesOf(backup.groups)) needed.set(listed.keyOf(file), file);
  }
  const sinceMs = dated.at(-1)?.beganMs ?? 0;
  const uploads = listed.all.filter((upload) => {
    if (listed.isRemoved(upload)) return true;
    const file = needed.get(upload.key);
    // Keep recent uploads: a running or interrupted backup would have to repeat them.
    if (file === undefined) return upload.beganMs < sinceMs;
    // Keep the remains of a damaged file until it has been uploaded again.
    return listed.has(file) && !listed.whole(file).includes(upload);
  });
  const freedBytes = uploads.flatMap(({ objects }) => [...objects.values()]).reduce((sum, bytes) => sum + bytes, 0);
  const isKept = new Set(kept);
  return { kept, removed: dated.map(({ number }) => number).filter((n) => !isKept.has(n)), freedBytes, uploads };
}

function throwWithAdvice(error: unknown): never {
  if (!hasCode(error, "BACKUP_DAMAGED")) throw error;
  const advice = "Cannot prune without knowing which files this backup needs: restore or delete the manifest";
  throw new RingtideError(error.code, `${error.message}. ${advice}`, { cause: error });
}
