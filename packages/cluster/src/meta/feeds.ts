import type { ApplyOutcome } from "@ringtide/engine";
import type { CopyFeed, CopySettings } from "@ringtide/proto";
import type { CommandFields, MetaPart } from "./part.ts";

export type FeedCommand =
  /** `id` is a random number above 0. No effect if a feed with that name exists. */
  | {
      readonly kind: "createFeed";
      readonly id: number;
      readonly name: string;
      readonly settings: CopySettings;
    }
  /** A paused feed gets no new ranges. No effect if there is no feed with that name. */
  | { readonly kind: "pauseFeed"; readonly name: string; readonly isPaused: boolean }
  /** The data groups drop their records later. A new feed with the same name is unrelated. */
  | { readonly kind: "dropFeed"; readonly name: string };

const MAX_NAME_LENGTH = 256;
const MAX_SETTING_LENGTH = 4096;
/** Each feed costs a record and two feed positions in every group. */
const MAX_FEEDS = 64;
/** An "ahead" feed exists in only one group, so more are allowed. */
const MAX_AHEAD = 1024;

export function readFeedCommand(fields: CommandFields): FeedCommand | undefined {
  const { kind, id, name, isPaused } = fields;
  if (typeof name !== "string" || name === "" || name.length > MAX_NAME_LENGTH) return undefined;
  switch (kind) {
    case "createFeed": {
      const settings = settingsOf(fields["settings"]);
      if (!Number.isSafeInteger(id) || Number(id) <= 0 || settings === undefined) return undefined;
      return { kind, id: Number(id), name, settings };
    }
    case "pauseFeed":
      return typeof isPaused === "boolean" ? { kind, name, isPaused } : undefined;
    case "dropFeed":
      return { kind, name };
    default:
      return undefined;
  }
}

function settingsOf(value: unknown): CopySettings | undefined {
  const { kind, ...others } = (value ?? {}) as Record<keyof CopySettings, unknown>;
  if (kind !== "sync" && kind !== "export" && kind !== "ahead") return undefined;
  const texts: Partial<Record<keyof CopySettings, string>> = {};
  for (const name of ["clusterUuid", "clusterName", "address", "targetPath", "since", "of"] as const) {
    const text = others[name];
    if (text === undefined) continue;
    if (typeof text !== "string" || text.length > MAX_SETTING_LENGTH) return undefined;
    texts[name] = text;
  }
  return { ...texts, kind };
}

interface StoredFeeds {
  /** The change feeds. Absent until the first one is created. */
  readonly feeds?: readonly CopyFeed[];
}

/** The cluster's change feeds, for sync targets and exports. Each data group tracks their progress. */
export class Feeds implements MetaPart<FeedCommand, StoredFeeds> {
  #list: readonly CopyFeed[] | undefined;

  get list(): readonly CopyFeed[] {
    return this.#list ?? [];
  }

  execute(command: FeedCommand): ApplyOutcome {
    const known = this.list.find(({ name }) => name === command.name);
    const others = this.list.filter((feed) => feed !== known);
    switch (command.kind) {
      case "createFeed": {
        if (known !== undefined) return { ok: true, affected: 0 };
        const { id, name, settings } = command;
        const isAhead = settings.kind === "ahead";
        const alike = others.filter((feed) => (feed.settings.kind === "ahead") === isAhead);
        return alike.length < (isAhead ? MAX_AHEAD : MAX_FEEDS)
          ? this.#change([...others, { id, name, settings, isPaused: false }])
          : TOO_MANY;
      }
      case "pauseFeed": {
        const { isPaused } = command;
        if (known === undefined || known.isPaused === isPaused) return { ok: true, affected: 0 };
        return this.#change(this.list.map((feed) => (feed === known ? { ...feed, isPaused } : feed)));
      }
      case "dropFeed":
        if (known === undefined) return { ok: true, affected: 0 };
        return this.#change(others.filter(({ settings }) => settings.of !== String(known.id)));
    }
  }

  #change(list: readonly CopyFeed[]): ApplyOutcome {
    this.#list = list;
    return { ok: true, affected: 1 };
  }

  store(): StoredFeeds {
    return this.#list === undefined ? {} : { feeds: this.#list };
  }

  restore({ feeds }: StoredFeeds): void {
    this.#list = feeds;
  }
}

const TOO_MANY: ApplyOutcome = {
  ok: false,
  code: "UNSUPPORTED",
  message: `the cluster already has ${MAX_FEEDS} sync targets and exports: remove one that is no longer needed`,
};
