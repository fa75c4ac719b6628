import {
  asRingtideError,
  type Compression,
  hasCode,
  hexText,
  type Random,
  RingtideError,
  utf8Bytes,
  utf8Text,
} from "@ringtide/common";
import { type ObjectStore, requireConditions } from "@ringtide/object-store";
import { type Backup, checkStep, FORMAT, latestFirst, ofNewerRelease, type Step, type Tidying } from "./manifest.ts";
import { RetryingStore, type StoreRetryOptions } from "./retrying-store.ts";
import { SEAL_BYTES, Seal } from "./seal.ts";
import { fields, optional, text, whole } from "./shapes.ts";

export interface RepositoryOptions extends StoreRetryOptions {
  readonly store: ObjectStore;
  /** Undefined: nothing is encrypted. */
  readonly key: Uint8Array | undefined;
  readonly compression: Compression;
  readonly random: Random;
}

/** What the steps of a repository come to. */
export interface History {
  /** The number of the last step. 0: there is none. */
  readonly newest: number;
  /** The last one. Its number is 0 when there is none. */
  readonly tidying: Pick<Tidying, "keeps" | "removes"> & { readonly number: number };
  /** The numbers of the backups, ascending. */
  readonly backups: readonly number[];
  /** Those that should be there, and whose manifests are not. */
  readonly missing: readonly number[];
  /** The names of all objects among the steps, and the number that each belongs to. */
  readonly names: ReadonlyMap<string, number>;
}

/** Says that the place is for backups, and whether they are encrypted. It never changes. */
interface Marker {
  readonly format: number;
  readonly id: string;
  readonly keyCheck: string | undefined;
}

const MARKER = "ringtide-backups.json";
const MAX_MARKER_BYTES = 4096;
/** What the beginning of a repository may leave behind. */
const OF_BEGINNING = /^ringtide-(backups\.json|probe-)/;
const STEPS = "steps";
const STEP_NAME = /^steps\/(\d{10})(\.\w+\.part)?$/;
const MAX_STEP_BYTES = 256 * 1024 * 1024;
/** More manifests than this are not named as missing. */
const MAX_MISSING = 1000;
const NO_TIDYING = { number: 0, keeps: [], removes: [] };

export const stepName = (number: number) => `${STEPS}/${String(number).padStart(10, "0")}`;

export function refused(message: string): RingtideError {
  return new RingtideError("BACKUP_REFUSED", message);
}

/** A place with backups: docs/internals/backup.md says what is in it. */
export class Repository {
  readonly options: RepositoryOptions;
  readonly store: RetryingStore;
  readonly seal: Seal;

  private constructor(options: RepositoryOptions, store: RetryingStore, marker: Marker) {
    this.options = options;
    this.store = store;
    this.seal = new Seal(options, marker.id, options.key);
    if (this.seal.keyCheck === marker.keyCheck) return;
    const backups = `the backups in ${store.url}`;
    if (options.key === undefined) throw refused(`${backups} are encrypted: give their key with --key-file`);
    if (marker.keyCheck !== undefined) throw refused(`${backups} are encrypted with another key`);
    throw refused(`${backups} are not encrypted: leave out --key-file, or take another place`);
  }

  /** BACKUP_REFUSED when the place has no backups, or the key is not theirs. */
  static async open(options: RepositoryOptions): Promise<Repository> {
    const store = new RetryingStore(options.store, options);
    const marker = await readMarker(store);
    if (marker === undefined) throw refused(`${store.url} has no backups: ${MARKER} is not there`);
    return new Repository(options, store, marker);
  }

  /** Like `open`, but begins a repository in an empty place. */
  static async openOrBegin(options: RepositoryOptions): Promise<Repository> {
    const store = new RetryingStore(options.store, options);
    if ((await readMarker(store)) !== undefined) {
      const repository = await Repository.open(options);
      await repository.requireConditions();
      return repository;
    }
    const other = await store.find((name) => !OF_BEGINNING.test(name));
    // Another program may have begun it meanwhile.
    if (other !== undefined && (await readMarker(store)) === undefined)
      throw refused(`${store.url} has other files, such as ${other}: backups need a folder of their own`);
    const id = newId(options.random);
    await requireConditions(store, id);
    const { keyCheck } = new Seal(options, id, options.key);
    await store.create(MARKER, utf8Bytes(`${JSON.stringify({ format: FORMAT, id, keyCheck }, null, 2)}\n`));
    return Repository.open(options);
  }

  /** UNSUPPORTED for a store that would let two programs take the same number. */
  requireConditions(): Promise<void> {
    return requireConditions(this.store, newId(this.options.random));
  }

  /** Undefined when there is no such step. BACKUP_DAMAGED when it cannot be read. */
  async step(number: number): Promise<Step | undefined> {
    const name = stepName(number);
    const sealed = await this.store.read(name, 0, MAX_STEP_BYTES + SEAL_BYTES);
    if (sealed === undefined) return undefined;
    const plain = await this.seal.open(name, sealed, name, MAX_STEP_BYTES);
    return checked(name, () => checkStep(JSON.parse(utf8Text(plain))));
  }

  /** False when another program has taken the number. */
  async addStep(number: number, step: Step): Promise<boolean> {
    const name = stepName(number);
    const plain = utf8Bytes(JSON.stringify({ format: FORMAT, ...step }));
    if (plain.length > MAX_STEP_BYTES) throw refused(`${name} would have more than ${MAX_STEP_BYTES} bytes`);
    return this.store.create(name, await this.seal.seal(name, plain));
  }

  /** Undefined when a tidying has removed it. */
  async backup(number: number): Promise<Backup | undefined> {
    const step = await this.step(number);
    return step?.kind === "backup" ? { ...step, number } : undefined;
  }

  /** The backup with this number, or the one that began last. BACKUP_REFUSED when there is none. */
  async choose(asked: number | undefined): Promise<Backup> {
    const { backups } = await this.history();
    const number = asked ?? backups.at(-1) ?? 0;
    const backup = backups.includes(number) ? await this.backup(number) : undefined;
    if (backup !== undefined) return asked === undefined ? this.#latestBeside(backup, backups) : backup;
    const { url } = this.store;
    throw refused(
      asked === undefined ? `${url} has no backup yet` : `${url} has no backup ${asked}: 'backup.sh list' names them`,
    );
  }

  /** A faster run may have begun after the one that ended last. */
  async #latestBeside(last: Backup, numbers: readonly number[]): Promise<Backup> {
    let latest = last;
    for (const number of numbers.toReversed().slice(1)) {
      if (number <= latest.beganAfter) break;
      const step = await this.#stepOrDamage(number);
      if (step !== "damaged" && step?.kind === "backup" && latestFirst({ ...step, number }, latest) < 0)
        latest = { ...step, number };
    }
    return latest;
  }

  async history(): Promise<History> {
    let names = await this.#names();
    for (;;) {
      const numbers = numbersIn(names);
      const tidying = await this.#lastTidying(numbers);
      if (tidying !== undefined) return historyOf(names, tidying);
      // Either a later tidying has removed what was looked for, or it is lost.
      names = await this.#names();
      if (numbersIn(names).at(-1) === numbers.at(-1)) return { ...historyOf(names, NO_TIDYING), missing: [] };
    }
  }

  async #names(): Promise<History["names"]> {
    const names = new Map<string, number>();
    for await (const { name } of this.store.list(STEPS)) {
      const number = STEP_NAME.exec(name)?.[1];
      if (number !== undefined) names.set(name, Number(number));
    }
    return names;
  }

  /** The newest step that can be read is the tidying, or names it. Undefined when that is not there. */
  async #lastTidying(numbers: readonly number[]): Promise<History["tidying"] | undefined> {
    for (const newest of numbers.toReversed()) {
      const step = await this.#stepOrDamage(newest);
      if (step === "damaged") continue;
      if (step?.kind !== "backup") return step && { ...step, number: newest };
      if (step.tidying === 0) return NO_TIDYING;
      const named = await this.#stepOrDamage(step.tidying);
      return named !== "damaged" && named?.kind === "tidying" ? { ...named, number: step.tidying } : undefined;
    }
    return NO_TIDYING;
  }

  /** Damage of one step must not end all backups after it. It counts as a backup, so `verify` names it. */
  #stepOrDamage(number: number): Promise<Step | undefined | "damaged"> {
    return this.step(number).catch((error: unknown) => {
      if (hasCode(error, "BACKUP_DAMAGED")) return "damaged";
      throw error;
    });
  }
}

export function newId(random: Random): string {
  return hexText(random.bytes(16));
}

function numbersIn(names: History["names"]): readonly number[] {
  return Array.from(names)
    .flatMap(([name, number]) => (name === stepName(number) ? [number] : []))
    .sort((a, b) => a - b);
}

/** A program that has slept may take a number that a tidying has freed. What it writes there counts for nothing. */
function historyOf(names: History["names"], tidying: History["tidying"]): History {
  const numbers = numbersIn(names);
  const [newest = 0] = numbers.slice(-1);
  const kept = new Set(tidying.keeps);
  const missing = tidying.keeps.filter((number) => !names.has(stepName(number)));
  for (let number = tidying.number + 1; number < newest && missing.length < MAX_MISSING; number++)
    if (!names.has(stepName(number))) missing.push(number);
  return { newest, tidying, backups: numbers.filter((n) => n > tidying.number || kept.has(n)), missing, names };
}

async function readMarker(store: ObjectStore): Promise<Marker | undefined> {
  const bytes = await store.read(MARKER, 0, MAX_MARKER_BYTES);
  if (bytes === undefined) return undefined;
  return checked(`${MARKER} in ${store.url}`, () => {
    const found: unknown = JSON.parse(utf8Text(bytes));
    const { format } = fields<Pick<Marker, "format">>({ format: whole() })(found, "it");
    if (format > FORMAT) throw ofNewerRelease(`it has format ${format}`);
    return fields<Marker>({ format: whole(), id: text(/^[0-9a-f]{32}$/), keyCheck: optional(text()) })(found, "it");
  });
}

/** Names the object in the errors of reading it. */
function checked<T>(name: string, read: () => T): T {
  try {
    return read();
  } catch (cause) {
    const { code, message } = asRingtideError(cause);
    throw new RingtideError(code === "FORMAT_UNKNOWN" ? code : "BACKUP_DAMAGED", `${name}: ${message}`, { cause });
  }
}
