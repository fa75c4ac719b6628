import type { ApplyOutcome } from "@ringtide/engine";
import * as v from "valibot";
import { ofKind } from "../base/command-schema.ts";
import type { MetaPart } from "./part.ts";

/** Requires the feature `widening`. */
export const WIDENING_NOTE = v.variant("kind", [ofKind("noteWidening", {})]);
type WideningNote = v.InferOutput<typeof WIDENING_NOTE>;

interface StoredWidenings {
  readonly widenings?: number;
}

/** Counts the requests that have widened series, so that nodes without a replica of those drop their cached types too. */
export class Widenings implements MetaPart<WideningNote, StoredWidenings> {
  #count = 0;

  get count(): number {
    return this.#count;
  }

  execute(): ApplyOutcome {
    this.#count++;
    return { ok: true, affected: 1 };
  }

  store(): StoredWidenings {
    return this.#count === 0 ? {} : { widenings: this.#count };
  }

  restore({ widenings = 0 }: StoredWidenings): void {
    this.#count = widenings;
  }
}
