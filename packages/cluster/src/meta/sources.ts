import type { ApplyOutcome } from "@ringtide/engine";
import * as v from "valibot";
import { fields, listOf, NAME, ofKind, POSITIVE } from "../base/command-schema.ts";
import type { MetaPart } from "./part.ts";

const MAX_TEXT_LENGTH = 4096;
const MAX_SOURCES = 10_000;
/** Every node keeps the list in memory, and writes it with each meta checkpoint. */
const MAX_PASSED_ON = 10_000;

const TEXT = v.pipe(NAME, v.maxLength(MAX_TEXT_LENGTH));

/** A source cluster, which syncs its rows to this one. */
const SOURCE_PLAN = fields({
  /** The id of the change feed in the source cluster. Data groups record it with the imported rows. */
  feed: POSITIVE,
  clusterUuid: TEXT,
  clusterName: TEXT,
  /** The path below which the source cluster's rows are stored. */
  targetPath: TEXT,
  /** The clusters whose rows the source has received and forwards, each with the path under which it stores them. */
  passesOn: listOf(fields({ clusterUuid: TEXT, path: TEXT })),
});
export type SourcePlan = v.InferOutput<typeof SOURCE_PLAN>;

export const SOURCE_COMMAND = v.variant("kind", [
  /** Replaces the record of the same feed. No effect if nothing changed. */
  ofKind("noteSource", SOURCE_PLAN.entries),
  ofKind("forgetSource", { feed: POSITIVE }),
]);
type SourceCommand = v.InferOutput<typeof SOURCE_COMMAND>;

interface StoredSources {
  /** The source clusters. Absent until the first one is recorded. */
  readonly sources?: readonly SourcePlan[];
}

/** The clusters that send their rows to this one. */
export class Sources implements MetaPart<SourceCommand, StoredSources> {
  #byFeed = new Map<number, SourcePlan>();
  #isUsed = false;

  get byFeed(): ReadonlyMap<number, SourcePlan> {
    return this.#byFeed;
  }

  execute(command: SourceCommand): ApplyOutcome {
    if (command.kind === "forgetSource") return { ok: true, affected: this.#byFeed.delete(command.feed) ? 1 : 0 };
    const { kind: _, ...source } = command;
    const known = this.#byFeed.get(source.feed);
    if (JSON.stringify(known) === JSON.stringify(source)) return { ok: true, affected: 0 };
    const others = Array.from(this.#byFeed.values()).filter((each) => each !== known);
    const passed = others.reduce((count, { passesOn }) => count + passesOn.length, source.passesOn.length);
    if (others.length >= MAX_SOURCES || passed > MAX_PASSED_ON) return TOO_MANY;
    this.#isUsed = true;
    this.#byFeed.set(source.feed, source);
    return { ok: true, affected: 1 };
  }

  store(): StoredSources {
    return this.#isUsed ? { sources: Array.from(this.#byFeed.values()) } : {};
  }

  restore({ sources }: StoredSources): void {
    this.#isUsed = sources !== undefined;
    this.#byFeed = new Map(sources?.map((source) => [source.feed, source]));
  }
}

const TOO_MANY: ApplyOutcome = {
  ok: false,
  code: "UNSUPPORTED",
  message: `more than ${MAX_SOURCES} clusters would send rows to this one, directly or indirectly: remove the sources that no longer exist`,
};
