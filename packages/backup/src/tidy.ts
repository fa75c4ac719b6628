import { hasCode, inLanes, RingtideError } from "@ringtide/common";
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
/** Each backup that ends meanwhile makes a tidying begin again. */
const MAX_ATTEMPTS = 20;

/** Removes the backups that `keep` does not name, and the files that no other one needs. `isTrial`: only says what would go. */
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
    // While this program slept, others may have taken the number, and freed it again. They know nothing of this plan.
    if ((await repository.history()).tidying.number !== number) continue;
    const names = [...steps.map(([name]) => name), ...uploads.flatMap(({ objects }) => [...objects.keys()])];
    await inLanes(names, REMOVALS_AT_ONCE, (name) => store.remove(name));
    return tidied;
  }
  throw new RingtideError(
    "OVERLOADED",
    `others write to ${store.url} all the time, and nothing was removed: try again`,
  );
}

/** Undefined when another tidying has removed a backup meanwhile. */
async function planOf(repository: Repository, history: History, keep: Keep): Promise<Plan | undefined> {
  const dated: Dated[] = [];
  // All are read twice, because there may be too many to hold them.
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
    // A backup that runs, or was stopped, would have to send it again.
    if (file === undefined) return upload.beganMs < sinceMs;
    // What is left of a damaged file stays until it was sent again.
    return listed.has(file) && !listed.whole(file).includes(upload);
  });
  const freedBytes = uploads.flatMap(({ objects }) => [...objects.values()]).reduce((sum, bytes) => sum + bytes, 0);
  const isKept = new Set(kept);
  return { kept, removed: dated.map(({ number }) => number).filter((n) => !isKept.has(n)), freedBytes, uploads };
}

function throwWithAdvice(error: unknown): never {
  if (!hasCode(error, "BACKUP_DAMAGED")) throw error;
  const advice = "Nothing is removed while nobody knows which files it needs: put it back, or remove it";
  throw new RingtideError(error.code, `${error.message}. ${advice}`, { cause: error });
}
