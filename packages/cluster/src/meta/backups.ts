import type { ApplyOutcome } from "@ringtide/engine";
import type { LastBackup } from "@ringtide/proto";
import * as v from "valibot";
import { COUNT, ifValid, ofKind } from "../base/command-schema.ts";
import type { MetaPart } from "./part.ts";

export const BACKUP_NOTE = v.variant("kind", [
  /** No effect if a later backup is recorded, unless `replacesMs` is its time. */
  ofKind("noteBackup", { beganMs: COUNT, sizeBytes: COUNT, replacesMs: ifValid(COUNT) }),
  /** Records the start of a restored cluster's first day. No effect if it is already recorded. */
  ofKind("noteFirstDay", { beganMs: COUNT }),
]);
type BackupNote = v.InferOutput<typeof BACKUP_NOTE>;

interface Known {
  readonly last?: LastBackup;
  readonly firstDayMs?: number;
}

interface StoredBackups {
  /** What the cluster has recorded about its backups. Absent until the first record. */
  readonly backups?: Known;
}

/** Records the cluster's last backup and, for a restored cluster, when it started. */
export class Backups implements MetaPart<BackupNote, StoredBackups> {
  #known: Known | undefined;

  get known(): Known {
    return this.#known ?? {};
  }

  execute(note: BackupNote): ApplyOutcome {
    const { last, firstDayMs = note.beganMs } = this.known;
    if (note.kind === "noteFirstDay") this.#known = { ...this.known, firstDayMs };
    else if (last === undefined || note.beganMs >= last.beganMs || note.replacesMs === last.beganMs)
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
