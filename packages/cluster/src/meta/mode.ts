import type { ApplyOutcome } from "@ringtide/engine";
import type { CommandFields, MetaPart } from "./part.ts";

/** Requires the feature `mode`. */
export interface ModeCommand {
  readonly kind: "setMode";
  readonly isReadOnly: boolean;
}

export function readModeCommand({ kind, isReadOnly }: CommandFields): ModeCommand | undefined {
  return kind === "setMode" && typeof isReadOnly === "boolean" ? { kind, isReadOnly } : undefined;
}

interface StoredMode {
  /** Stored only while the cluster is read-only. */
  readonly isReadOnly?: true;
}

/** Records whether the cluster is read-only. */
export class Mode implements MetaPart<ModeCommand, StoredMode> {
  #isReadOnly = false;

  get isReadOnly(): boolean {
    return this.#isReadOnly;
  }

  execute({ isReadOnly }: ModeCommand): ApplyOutcome {
    const affected = isReadOnly === this.#isReadOnly ? 0 : 1;
    this.#isReadOnly = isReadOnly;
    return { ok: true, affected };
  }

  store(): StoredMode {
    return this.#isReadOnly ? { isReadOnly: true } : {};
  }

  restore({ isReadOnly }: StoredMode): void {
    this.#isReadOnly = isReadOnly === true;
  }
}
