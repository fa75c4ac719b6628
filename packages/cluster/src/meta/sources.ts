import type { ApplyOutcome } from "@ringtide/engine";
import * as v from "valibot";
import { COUNT, fields, listOf, NAME, ofKind, PATH, POSITIVE, type Schema } from "../base/command-schema.ts";
import type { SavedContact } from "../base/status.ts";
import type { MetaPart } from "./part.ts";

const MAX_TEXT_LENGTH = 4096;
const MAX_SOURCES = 10_000;
/** Every node keeps the list in memory, and writes it with each meta checkpoint. */
const MAX_PASSED_ON = 10_000;

export const MAX_SITE_DEFAULTS = 1000;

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

const CONTACT: Schema<SavedContact> = fields({
  feed: POSITIVE,
  atMs: COUNT,
  completeMs: v.exactOptional(COUNT),
  periodMs: v.exactOptional(POSITIVE),
});

export const SOURCE_COMMAND = v.variant("kind", [
  /** Replaces the record of the same feed. No effect if nothing changed. */
  ofKind("noteSource", SOURCE_PLAN.entries),
  ofKind("forgetSource", { feed: POSITIVE }),
  /* The others require the feature `sites`. */
  /** Like `forgetSource`, but keeps what InfluxQL must know about the rows below the target path. */
  ofKind("retireSource", { feed: POSITIVE }),
  /** Ends the effect of `retireSource`. */
  ofKind("forgetTargetPath", { path: TEXT }),
  /** An absent value stays as it is. */
  ofKind("noteContacts", { contacts: listOf(CONTACT, MAX_SOURCES) }),
  /** Replaces the paths of the default retention policies that a source has reported for its target path. */
  ofKind("noteSiteDefaults", { site: TEXT, paths: listOf(PATH, MAX_SITE_DEFAULTS) }),
]);
type SourceCommand = v.InferOutput<typeof SOURCE_COMMAND>;

interface StoredSources {
  /** The source clusters. Absent until the first one is recorded. */
  readonly sources?: readonly SourcePlan[];
  /** These are absent while they are empty. */
  readonly sourceContacts?: readonly SavedContact[];
  readonly retiredTargetPaths?: readonly string[];
  readonly siteDefaults?: readonly (readonly [site: string, paths: readonly string[]])[];
}

/** The clusters that send their rows to this one. */
export class Sources implements MetaPart<SourceCommand, StoredSources> {
  #byFeed = new Map<number, SourcePlan>();
  #isUsed = false;
  #contacts = new Map<number, SavedContact>();
  #retiredPaths = new Set<string>();
  #siteDefaults = new Map<string, readonly string[]>();
  #changes = 0;

  get byFeed(): ReadonlyMap<number, SourcePlan> {
    return this.#byFeed;
  }

  get contacts(): ReadonlyMap<number, SavedContact> {
    return this.#contacts;
  }

  /** The target paths of the current and the retired sources. */
  get targetPaths(): readonly string[] {
    const current = Array.from(this.#byFeed.values(), ({ targetPath }) => targetPath);
    return [...new Set([...current, ...this.#retiredPaths])];
  }

  /** Grows on this node whenever `targetPaths` or `defaultsOf` may have changed. */
  get changes(): number {
    return this.#changes;
  }

  defaultsOf(site: string): readonly string[] {
    return this.#siteDefaults.get(site) ?? [];
  }

  execute(command: SourceCommand): ApplyOutcome {
    if (command.kind !== "noteContacts") this.#changes++;
    switch (command.kind) {
      case "noteSource":
        return this.#note(command);
      case "forgetSource":
      case "retireSource":
        return this.#forget(command.feed, command.kind === "retireSource");
      case "forgetTargetPath": {
        const wasRetired = this.#retiredPaths.delete(command.path);
        this.#dropUnusedDefaults(command.path);
        return { ok: true, affected: wasRetired ? 1 : 0 };
      }
      case "noteContacts":
        for (const contact of command.contacts.filter(({ feed }) => this.#byFeed.has(feed)))
          this.#contacts.set(contact.feed, { ...this.#contacts.get(contact.feed), ...contact });
        return { ok: true, affected: 1 };
      case "noteSiteDefaults":
        this.#siteDefaults.set(command.site, command.paths);
        this.#dropUnusedDefaults(command.site);
        return { ok: true, affected: 1 };
    }
  }

  #forget(feed: number, keepsPath: boolean): ApplyOutcome {
    const source = this.#byFeed.get(feed);
    if (source === undefined) return { ok: true, affected: 0 };
    if (keepsPath && this.#retiredPaths.size >= MAX_SOURCES) return TOO_MANY;
    if (keepsPath) this.#retiredPaths.add(source.targetPath);
    this.#byFeed.delete(feed);
    this.#contacts.delete(feed);
    this.#dropUnusedDefaults(source.targetPath);
    return { ok: true, affected: 1 };
  }

  #dropUnusedDefaults(site: string): void {
    if (!this.targetPaths.includes(site)) this.#siteDefaults.delete(site);
  }

  #note({ kind: _, ...source }: Extract<SourceCommand, { kind: "noteSource" }>): ApplyOutcome {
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
    return {
      ...(this.#isUsed && { sources: Array.from(this.#byFeed.values()) }),
      ...(this.#contacts.size > 0 && { sourceContacts: Array.from(this.#contacts.values()) }),
      ...(this.#retiredPaths.size > 0 && { retiredTargetPaths: Array.from(this.#retiredPaths) }),
      ...(this.#siteDefaults.size > 0 && { siteDefaults: Array.from(this.#siteDefaults) }),
    };
  }

  restore({ sources, sourceContacts, retiredTargetPaths, siteDefaults }: StoredSources): void {
    this.#changes++;
    this.#contacts = new Map(sourceContacts?.map((contact) => [contact.feed, contact]));
    this.#retiredPaths = new Set(retiredTargetPaths);
    this.#siteDefaults = new Map(siteDefaults);
    this.#isUsed = sources !== undefined;
    this.#byFeed = new Map(sources?.map((source) => [source.feed, source]));
  }
}

const TOO_MANY: ApplyOutcome = {
  ok: false,
  code: "UNSUPPORTED",
  message: `more than ${MAX_SOURCES} clusters would send rows to this one, directly or indirectly: remove the sources that no longer exist`,
};
