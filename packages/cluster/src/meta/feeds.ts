import type { ApplyOutcome } from "@ringtide/engine";
import type { ChangeFeed, CopySettings } from "@ringtide/proto";
import * as v from "valibot";
import { fields, NAME, ofKind, POSITIVE, type Schema, textUpTo } from "../base/command-schema.ts";
import type { MetaPart } from "./part.ts";

const MAX_NAME_LENGTH = 256;
const MAX_SETTING_LENGTH = 4096;
/** Each feed costs a record and two feed positions in every group. */
const MAX_FEEDS = 64;
/** An "ahead" feed exists in only one group, so more are allowed. */
const MAX_AHEAD = 1024;

const FEED_NAME = v.pipe(NAME, v.maxLength(MAX_NAME_LENGTH));
const SETTING = v.exactOptional(textUpTo(MAX_SETTING_LENGTH));
const SETTINGS: Schema<CopySettings> = fields({
  clusterUuid: SETTING,
  clusterName: SETTING,
  address: SETTING,
  targetPath: SETTING,
  since: SETTING,
  of: SETTING,
  kind: v.picklist(["sync", "export", "ahead"]),
});

export const FEED_COMMAND = v.variant("kind", [
  /** `id` is a random number above 0. No effect if a feed with that name exists. */
  ofKind("createFeed", { id: POSITIVE, name: FEED_NAME, settings: SETTINGS }),
  /** A paused feed gets no new ranges. No effect if there is no feed with that name. */
  ofKind("pauseFeed", { name: FEED_NAME, isPaused: v.boolean() }),
  /** The data groups drop their records later. A new feed with the same name is unrelated. */
  ofKind("dropFeed", { name: FEED_NAME }),
]);
type FeedCommand = v.InferOutput<typeof FEED_COMMAND>;

interface StoredFeeds {
  /** The change feeds. Absent until the first one is created. */
  readonly feeds?: readonly ChangeFeed[];
}

/** The cluster's change feeds, for sync targets and exports. Each data group tracks their progress. */
export class Feeds implements MetaPart<FeedCommand, StoredFeeds> {
  #list: readonly ChangeFeed[] | undefined;

  get list(): readonly ChangeFeed[] {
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

  #change(list: readonly ChangeFeed[]): ApplyOutcome {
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
