import type { ApplyOutcome } from "@ringtide/engine";
import type { LastBackup } from "@ringtide/proto";
import type { CommandFields, MetaPart } from "./part.ts";

export type BackupNote =
  /** Does nothing when a later backup is known. */
  | ({ readonly kind: "noteBackup" } & LastBackup)
  /** The first day of a restored cluster begins. Does nothing when it has begun before. */
  | { readonly kind: "noteFirstDay"; readonly beganMs: number };

const isWhole = (value: unknown): value is number => Number.isSafeInteger(value) && Number(value) >= 0;

/** Undefined when the fields are no such command. */
export function readBackupNote({ kind, beganMs, sizeBytes }: CommandFields): BackupNote | undefined {
  if (!isWhole(beganMs)) return undefined;
  if (kind === "noteFirstDay") return { kind, beganMs };
  return kind === "noteBackup" && isWhole(sizeBytes) ? { kind, beganMs, sizeBytes } : undefined;
}

interface Known {
  readonly last?: LastBackup;
  readonly firstDayMs?: number;
}

interface StoredBackups {
  /** Missing while nothing is known. */
  readonly backups?: Known;
}

/** What the cluster knows of its backups, and of having been restored from one. */
export class Backups implements MetaPart<BackupNote, StoredBackups> {
  #known: Known | undefined;

  get known(): Known {
    return this.#known ?? {};
  }

  execute(note: BackupNote): ApplyOutcome {
    const { last, firstDayMs = note.beganMs } = this.known;
    if (note.kind === "noteFirstDay") this.#known = { ...this.known, firstDayMs };
    else if (note.beganMs >= (last?.beganMs ?? 0))
      this.#known = { ...this.known, last: { beganMs: note.beganMs, sizeBytes: note.sizeBytes } };
    return { ok: true, affected: 1 };
  }

  store(): StoredBackups {
    return this.#known === undefined ? {} : { backups: this.#known };
  }

  restore({ backups }: StoredBackups): void {
    this.#known = backups;
  }
}
