import {
  counted,
  forEachConcurrently,
  groupName,
  hasCode,
  type Precision,
  type RingtideError,
  TICKS_PER_MS,
} from "@ringtide/common";
import type { LinkedFile, NamedFile } from "@ringtide/proto";
import { FILES_AT_ONCE } from "./concurrency.ts";
import { type BackedUpGroup, type Backup, bytesOf, filesOf, identityOf } from "./manifest.ts";
import type { Progress } from "./progress.ts";
import { type Repository, refused, stepName } from "./repository.ts";
import { Uploads } from "./uploads.ts";

/** A missing, truncated or corrupted object in a repository. */
interface Fault {
  /** Describes the object and the rows in it. */
  readonly text: string;
  /** The affected backups. */
  readonly backups: number[];
}

interface VerifyOptions {
  /** Read every file, instead of checking only that it exists with the right size. */
  readonly isDeep: boolean;
  /** The backup to verify. Default: all. */
  readonly number?: number | undefined;
  readonly progress?: Progress | undefined;
}

/** Checks the files of backups, each file only once. */
export class Examination {
  readonly #uploads: Uploads;
  readonly #options: VerifyOptions;
  /** The result for each file, by `identityOf`. Undefined means intact. */
  readonly #found = new Map<string, RingtideError | undefined>();
  #doneBytes = 0;

  constructor(uploads: Uploads, options: VerifyOptions) {
    this.#uploads = uploads;
    this.#options = options;
  }

  async examine({ groups }: Backup): Promise<void> {
    const files = filesOf(groups).filter((file) => !this.#found.has(identityOf(file)));
    const totalBytes = this.#doneBytes + bytesOf(files);
    const take = async ({ length }: Uint8Array) => {
      this.#doneBytes += length;
      this.#options.progress?.(this.#doneBytes, totalBytes);
    };
    await forEachConcurrently(files, FILES_AT_ONCE, async (file) => {
      this.#found.set(identityOf(file), undefined);
      if (!this.#uploads.has(file)) this.note(file, this.#uploads.lackOf(file));
      else if (this.#options.isDeep)
        await this.#uploads.fetch(file, take).catch((error: unknown) => this.note(file, error));
    });
  }

  /** Records damage found while reading a file. Rethrows any other error. */
  note(file: NamedFile, error: unknown): void {
    if (!hasCode(error, "BACKUP_DAMAGED")) throw error;
    this.#found.set(identityOf(file), error);
  }

  isDamaged(file: NamedFile): boolean {
    return this.#found.get(identityOf(file)) !== undefined;
  }

  /** Describes each file of the backup that is known to be damaged. */
  faultsOf({ groups, cluster }: Backup): readonly string[] {
    const damage = (file: NamedFile) => this.#found.get(identityOf(file))?.message ?? [];
    return groups.flatMap((group) => [
      ...group.stateParts.flatMap(damage).map((text) => `${text}. ${stateText(group)}`),
      ...group.files.flatMap((file) =>
        [damage(file)].flat().map((text) => `${text}. ${rowsText(group, file, cluster.precision)}`),
      ),
    ]);
  }
}

function stateText({ group, files }: BackedUpGroup): string {
  const points = files.reduce((sum, file) => sum + file.points, 0);
  return `It holds the series definitions of ${groupName(group)}, without which none of its ${counted(points, "point")} can be read`;
}

function rowsText(
  { group }: BackedUpGroup,
  { name, points, devices, from, to }: LinkedFile,
  precision: Precision,
): string {
  const timeText = (ticks: string) => new Date(Number(BigInt(ticks) / TICKS_PER_MS[precision])).toJSON() ?? ticks;
  const rows = `${counted(points, "point")} of ${counted(devices, "device")} from ${timeText(from)} to ${timeText(to)}`;
  return `It is part of ${name} in ${groupName(group)}, which holds ${rows}`;
}

/** Returns the verified backups and their faults. Rejects with BACKUP_REFUSED if there is no backup to verify. */
export async function verify(repository: Repository, options: VerifyOptions) {
  const history = await repository.history();
  const isAsked = (number: number) => (options.number ?? number) === number;
  const numbers = [...history.missing, ...history.backups].filter(isAsked).sort((a, b) => a - b);
  if (numbers.length === 0) throw refused(`${repository.store.url} has no backup ${options.number ?? "yet"}`);
  const examination = new Examination(await Uploads.list(repository, history), options);
  const textsOf = async (number: number) => {
    try {
      const step = await repository.step(number);
      if (step?.kind !== "backup") return step === undefined ? [`${stepName(number)} is missing`] : [];
      await examination.examine({ ...step, number });
      return examination.faultsOf({ ...step, number });
    } catch (error) {
      if (!hasCode(error, "BACKUP_DAMAGED")) throw error;
      return [error.message];
    }
  };
  const found: (readonly [text: string, backup: number])[] = [];
  for (const number of numbers) for (const text of await textsOf(number)) found.push([text, number]);
  // A concurrent prune may have removed backups and their files.
  const now = await repository.history();
  const left = new Set([...now.missing, ...now.backups]);
  const byText = Map.groupBy(
    found.filter(([, number]) => left.has(number)),
    ([text]) => text,
  );
  const faults = Array.from(byText, ([text, some]): Fault => ({ text, backups: some.map(([, number]) => number) }));
  return { backups: numbers.filter((number) => left.has(number)), faults };
}
