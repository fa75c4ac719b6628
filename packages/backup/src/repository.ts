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
import { parseWith } from "@ringtide/common/schema";
import { type ObjectStore, requireConditions } from "@ringtide/object-store";
import * as v from "valibot";
import { type Backup, checkFormat, checkStep, FORMAT, latestFirst, type Step, type Tidying } from "./manifest.ts";
import { RetryingStore, type StoreRetryOptions } from "./retrying-store.ts";
import { SEAL_BYTES, Seal } from "./seal.ts";

export interface RepositoryOptions extends StoreRetryOptions {
  readonly store: ObjectStore;
  /** The encryption key, or undefined for unencrypted backups. */
  readonly key: Uint8Array | undefined;
  readonly compression: Compression;
  readonly random: Random;
}

/** The state of a repository, derived from its steps. */
export interface History {
  /** The number of the newest step, or 0. */
  readonly newest: number;
  /** The last prune step. Its number is 0 if there is none. */
  readonly tidying: Pick<Tidying, "keeps" | "removes"> & { readonly number: number };
  /** The numbers of the backups, ascending. */
  readonly backups: readonly number[];
  /** The backups that should exist but have no manifest. */
  readonly missing: readonly number[];
  /** The step number of every object under `steps/`, by name. */
  readonly names: ReadonlyMap<string, number>;
}

/** Marks a location as a repository and records whether it is encrypted. It never changes. */
const MARKER_SCHEMA = v.object({
  format: v.number(),
  id: v.pipe(v.string(), v.regex(/^[0-9a-f]{32}$/)),
  keyCheck: v.optional(v.string()),
});
type Marker = v.InferOutput<typeof MARKER_SCHEMA>;

const MARKER = "ringtide-backups.json";
const MAX_MARKER_BYTES = 4096;
/** The objects that initializing a repository may leave behind. */
const OF_BEGINNING = /^ringtide-(backups\.json|probe-)/;
const STEPS = "steps";
const STEP_NAME = /^steps\/(\d{10})(\.\w+\.part)?$/;
const MAX_STEP_BYTES = 256 * 1024 * 1024;
/** The most manifests that are reported as missing. */
const MAX_MISSING = 1000;
const NO_TIDYING = { number: 0, keeps: [], removes: [] };

export const stepName = (number: number) => `${STEPS}/${String(number).padStart(10, "0")}`;

export function refused(message: string): RingtideError {
  return new RingtideError("BACKUP_REFUSED", message);
}

/** A backup location. docs/internals/backup.md describes its contents. */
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
    if (options.key === undefined) throw refused(`${backups} are encrypted: pass their key with --key-file`);
    if (marker.keyCheck !== undefined) throw refused(`${backups} are encrypted with another key`);
    throw refused(`${backups} are not encrypted: omit --key-file or use a different location`);
  }

  /** Rejects with BACKUP_REFUSED if the location is not a repository or the key is wrong. */
  static async open(options: RepositoryOptions): Promise<Repository> {
    const store = new RetryingStore(options.store, options);
    const marker = await readMarker(store);
    if (marker === undefined) throw refused(`${store.url} has no backups: ${MARKER} does not exist`);
    return new Repository(options, store, marker);
  }

  /** Like `open`, but initializes a repository if the location is empty. */
  static async openOrBegin(options: RepositoryOptions): Promise<Repository> {
    const store = new RetryingStore(options.store, options);
    if ((await readMarker(store)) !== undefined) {
      const repository = await Repository.open(options);
      await repository.requireConditions();
      return repository;
    }
    const other = await store.find((name) => !OF_BEGINNING.test(name));
    // Another process may have initialized it in the meantime.
    if (other !== undefined && (await readMarker(store)) === undefined)
      throw refused(`${store.url} contains other files, such as ${other}: backups need their own directory`);
    const id = newId(options.random);
    await requireConditions(store, id);
    const { keyCheck } = new Seal(options, id, options.key);
    await store.create(MARKER, utf8Bytes(`${JSON.stringify({ format: FORMAT, id, keyCheck }, null, 2)}\n`));
    return Repository.open(options);
  }

  /** Rejects with UNSUPPORTED if the store would let two processes create the same step. */
  requireConditions(): Promise<void> {
    return requireConditions(this.store, newId(this.options.random));
  }

  /** Returns undefined if the step does not exist. Rejects with BACKUP_DAMAGED if it is corrupted. */
  async step(number: number): Promise<Step | undefined> {
    const name = stepName(number);
    const sealed = await this.store.read(name, 0, MAX_STEP_BYTES + SEAL_BYTES);
    if (sealed === undefined) return undefined;
    const plain = await this.seal.open(name, sealed, name, MAX_STEP_BYTES);
    return checked(name, () => checkStep(JSON.parse(utf8Text(plain))));
  }

  /** Returns false if another process has already used the number. */
  async addStep(number: number, step: Step): Promise<boolean> {
    const name = stepName(number);
    const plain = utf8Bytes(JSON.stringify({ format: FORMAT, ...step }));
    if (plain.length > MAX_STEP_BYTES) throw refused(`${name} would exceed the limit of ${MAX_STEP_BYTES} bytes`);
    return this.store.create(name, await this.seal.seal(name, plain));
  }

  /** Returns undefined if the backup was pruned. */
  async backup(number: number): Promise<Backup | undefined> {
    const step = await this.step(number);
    return step?.kind === "backup" ? { ...step, number } : undefined;
  }

  /** Returns the requested backup, or by default the last one started. Rejects with BACKUP_REFUSED if there is none. */
  async choose(asked: number | undefined): Promise<Backup> {
    const { backups } = await this.history();
    const number = asked ?? backups.at(-1) ?? 0;
    const backup = backups.includes(number) ? await this.backup(number) : undefined;
    if (backup !== undefined) return asked === undefined ? this.#latestBeside(backup, backups) : backup;
    const { url } = this.store;
    throw refused(
      asked === undefined ? `${url} has no backup yet` : `${url} has no backup ${asked}: see 'backup.sh list'`,
    );
  }

  /** Finds the last backup started. A faster run may have started after the one that finished last. */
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
      // The prune step is gone: either a later prune removed it, or it is lost.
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

  /** The newest readable step either is the last prune step or refers to it. Returns undefined if that is missing. */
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

  /** One corrupted step must not block all later backups. It counts as a backup, so that `verify` reports it. */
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

/** A suspended process may write a step under a number that a prune has freed. Such a step is ignored. */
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
    checkFormat(found, "the marker");
    return parseWith(MARKER_SCHEMA, found, "FRAME_MALFORMED", "the marker");
  });
}

/** Runs `read` and adds the object's name to its errors. */
function checked<T>(name: string, read: () => T): T {
  try {
    return read();
  } catch (cause) {
    const { code, message } = asRingtideError(cause);
    throw new RingtideError(code === "FORMAT_UNKNOWN" ? code : "BACKUP_DAMAGED", `${name}: ${message}`, { cause });
  }
}
