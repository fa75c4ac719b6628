import type { ApplyOutcome } from "@ringtide/engine";
import type { CommandFields, MetaPart } from "./part.ts";

/** A source cluster, which syncs its rows to this one. */
export interface SourcePlan {
  /** The id of the change feed in the source cluster. Data groups record it with the imported rows. */
  readonly feed: number;
  readonly clusterUuid: string;
  readonly clusterName: string;
  /** The path below which the source cluster's rows are stored. */
  readonly targetPath: string;
  /** The clusters whose rows the source has received and forwards, each with the path under which it stores them. */
  readonly passesOn: readonly PassedOn[];
}

interface PassedOn {
  readonly clusterUuid: string;
  readonly path: string;
}

export type SourceCommand =
  /** Replaces the record of the same feed. No effect if nothing changed. */
  (SourcePlan & { readonly kind: "noteSource" }) | { readonly kind: "forgetSource"; readonly feed: number };

const MAX_TEXT_LENGTH = 4096;
const MAX_SOURCES = 10_000;
/** Every node keeps the list in memory, and writes it with each meta checkpoint. */
const MAX_PASSED_ON = 10_000;

export function readSourceCommand(fields: CommandFields): SourceCommand | undefined {
  const { kind, clusterUuid, clusterName, targetPath } = fields;
  const feed = Number(fields["feed"]);
  if (!Number.isSafeInteger(fields["feed"]) || feed <= 0) return undefined;
  if (kind === "forgetSource") return { kind, feed };
  const passesOn = passedOn(fields["passesOn"]);
  if (kind !== "noteSource" || passesOn === undefined) return undefined;
  if (!isText(clusterUuid) || !isText(clusterName) || !isText(targetPath)) return undefined;
  return { kind, feed, clusterUuid, clusterName, targetPath, passesOn };
}

function passedOn(value: unknown): readonly PassedOn[] | undefined {
  if (!Array.isArray(value)) return undefined;
  const list = value.map((each) => {
    const { clusterUuid, path } = (each ?? {}) as Record<keyof PassedOn, unknown>;
    return isText(clusterUuid) && isText(path) ? { clusterUuid, path } : undefined;
  });
  return list.every((each) => each !== undefined) ? list : undefined;
}

function isText(value: unknown): value is string {
  return typeof value === "string" && value !== "" && value.length <= MAX_TEXT_LENGTH;
}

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
