import type { ApplyOutcome } from "@ringtide/engine";
import * as v from "valibot";
import { ofKind } from "../base/command-schema.ts";
import type { MetaPart } from "./part.ts";

/** Requires the feature `mode`. */
export const MODE_COMMAND = v.variant("kind", [ofKind("setMode", { isReadOnly: v.boolean() })]);
type ModeCommand = v.InferOutput<typeof MODE_COMMAND>;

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
