import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type Listener, type Net, RingtideError } from "@ringtide/common";
import { knownPosition } from "@ringtide/engine";
import {
  type ChangeFeed,
  type ChangeFeedPosition,
  CLIENT_SERVICE,
  type CopyCommand,
  type CopyLinks,
  type CopyNext,
  type CopySource,
  decodeMessage,
  encodeMessage,
  JsonResponse,
  OperateRequest,
} from "@ringtide/proto";
import { NEWEST_ENCODER_VERSION } from "@ringtide/tsfile";
import { GROUP, Group, SLOT_STRATEGY } from "./group.ts";

const HOST = "127.0.0.1";

/** A source cluster with one or more groups, which serves the `Copy` call like a node. */
export class Source {
  /** The first group. */
  readonly group: Group;
  /** Keyed by group number. */
  readonly groups: Map<number, Group>;
  /** The groups without a replica on this node. */
  otherGroups = 0;
  readonly #listener: Listener;
  feeds: readonly ChangeFeed[] = [];
  storageGroups: readonly string[] = ["root.sg"];
  /** The commands received. */
  readonly asked: CopyCommand["do"][] = [];
  /** The client's notes, oldest first. */
  readonly notes: string[] = [];
  /** The error code that the client has reported, if any. */
  trouble: string | undefined;
  /** Keyed by feed and group. */
  readonly #notes = new Map<string, string>();
  refusesToEnd = false;
  /** Its result replaces the normal response, unless it is undefined. */
  intercept: (command: CopyCommand) => unknown = () => undefined;
  #splits: CopyNext["splits"] = [];
  /** Called after files are linked. `damaged` is the file that the client reported as unreadable. */
  onLink: (directory: string, damaged: string | undefined) => void = () => undefined;
  /** Changes with each split. */
  epoch = 0;
  #names = 0;
  #key = "";

  private constructor(group: Group, listener: Listener) {
    this.group = group;
    this.groups = new Map([[GROUP, group]]);
    this.#listener = listener;
  }

  static async start(net: Net): Promise<Source> {
    const group = await Group.start();
    const listener = await net.listen(
      { host: HOST, port: 0 },
      {
        service: CLIENT_SERVICE,
        maxConnections: 10,
        maxMessageBytes: 1 << 20,
        handlers: {
          unary: {
            Copy: async (bytes, { metadata }) => {
              if (metadata["ringtide-password"] !== source.#key)
                throw new RingtideError("UNAUTHENTICATED", "another key");
              const command = JSON.parse(decodeMessage(OperateRequest, bytes, "copy").json) as CopyCommand;
              return encodeMessage(JsonResponse, { json: JSON.stringify(await source.#answer(command)) });
            },
          },
        },
      },
    );
    const source = new Source(group, listener);
    source.setKey("the-key");
    const address = `${HOST}:${listener.address.port}`;
    writeFileSync(join(source.dataDirectory, "owner-door.json"), JSON.stringify({ address }));
    return source;
  }

  /** A node gets a new key at each start. */
  setKey(key: string): void {
    this.#key = key;
    writeFileSync(join(this.dataDirectory, "owner-key"), `${key}\n`);
  }

  get dataDirectory(): string {
    return this.group.directory;
  }

  async #answer(command: CopyCommand): Promise<unknown> {
    this.asked.push(command.do);
    const other = await this.intercept(command);
    if (other !== undefined) return other;
    switch (command.do) {
      case "greet":
        return this.#source();
      case "begin": {
        const known = this.feeds.find(({ name }) => name === command.name);
        if (known !== undefined) return known;
        const feed = { id: ++this.#names + 1000, name: command.name, settings: command.settings, isPaused: false };
        this.feeds = [...this.feeds, feed];
        return feed;
      }
      case "end": {
        if (this.refusesToEnd) throw new RingtideError("NO_LEADER", "not now");
        const gone = this.feeds.flatMap(({ id, name }) => (name === command.name ? [id] : []));
        this.feeds = this.feeds.filter(({ name }) => name !== command.name);
        for (const group of gone.length > 0 ? this.groups.values() : [])
          await group.close({ feedPosition: 0, news: [], gone, flushedMs: 0 });
        return { changed: true };
      }
      case "next":
        return this.#next(command);
      case "link":
        return this.#link(command);
      case "tell":
        this.trouble = command.code;
        return { changed: true };
      case "lag":
        return {};
      case "unlink":
        return { changed: true };
      case "collect":
      case "ticket":
        throw new RingtideError("UNSUPPORTED", "a sender is no collector");
    }
  }

  /** The first group gives half of its slots to a new one. */
  async split(number: number): Promise<Group> {
    const part = await this.group.split(number);
    this.groups.set(number, part);
    this.#splits = [{ group: GROUP, epoch: part.engine.epoch, parts: [number] }];
    for (const { id } of this.feeds) this.#notes.set(`${id} ${number}`, this.#notes.get(`${id} ${GROUP}`) ?? "");
    return part;
  }

  /** The release that the node reports. */
  version = "0.6.0";

  #source(): CopySource {
    return {
      clusterUuid: "edge-uuid",
      clusterName: "edge",
      precision: "ms",
      node: 1,
      version: this.version,
      slotStrategy: SLOT_STRATEGY,
      encoderVersion: NEWEST_ENCODER_VERSION,
      storageGroups: this.storageGroups,
      policies: [],
      isCurrent: true,
      feeds: this.feeds,
      groups: Array.from(this.groups.keys(), (group) => ({ group, leads: true })),
      groupCount: this.groups.size + this.otherGroups,
      sources: [],
    };
  }

  /** Handles `next` like a group's leader. */
  async #next({ feed: id, group, finished, note, everyMs }: Extract<CopyCommand, { do: "next" }>): Promise<CopyNext> {
    const { engine } = this.#groupOf(group);
    if (note !== undefined) this.note(id, group, note);
    if (everyMs === 0) return this.#range(id, group);
    const feeds = engine.feeds();
    const { done, end } = feeds.find((feed) => feed.id === id) ?? { done: knownPosition(feeds, finished) };
    const isDone = finished !== undefined && finished.name === end?.name;
    if (finished !== undefined && !isDone && finished.name !== done?.name)
      throw new RingtideError("BORDER_UNKNOWN", `the feed knows no entry ${finished.index}`);
    const isNew = (end === undefined || isDone) && engine.hasNewsAfter(isDone ? end : done);
    if (isNew || isDone) {
      const news = [{ id, has: isDone ? finished : done, note: undefined }];
      await this.#groupOf(group).close({
        feedPosition: isNew ? ++this.#names : 0,
        news,
        gone: [],
        flushedMs: Date.now(),
      });
    }
    return this.#range(id, group);
  }

  /** Stores a note, like the sync client of any node. */
  note(feed: number, group: number, text: string): void {
    this.notes.push(text);
    this.#notes.set(`${feed} ${group}`, text);
  }

  #groupOf(number: number): Group {
    const group = this.groups.get(number);
    if (group === undefined) throw new RingtideError("NOT_LEADER", `no group ${number} here`);
    return group;
  }

  #range(id: number, group: number): CopyNext {
    const { done, end } =
      this.#groupOf(group)
        .engine.feeds()
        .find((feed) => feed.id === id) ?? {};
    const feedPosition = ({ index, name }: ChangeFeedPosition) => ({ index, name });
    return {
      state: end === undefined && !this.#groupOf(group).engine.hasNewsAfter(done) ? "idle" : "range",
      ...(done !== undefined && { done: feedPosition(done) }),
      ...(end !== undefined && { end: feedPosition(end) }),
      note: this.#notes.get(`${id} ${group}`) ?? "",
      epoch: Math.max(this.epoch, this.#groupOf(group).engine.epoch),
      splits: this.#splits,
    };
  }

  async #link({ feed, group, end, centre, damaged }: Extract<CopyCommand, { do: "link" }>): Promise<CopyLinks> {
    const directory = join(this.dataDirectory, "sync-client", centre, "snapshot", String(group));
    rmSync(directory, { recursive: true, force: true });
    mkdirSync(join(directory, ".."), { recursive: true });
    await this.#groupOf(group).engine.exportRange(feed, end, directory);
    this.onLink(directory, damaged);
    return { directory, bytes: 0 };
  }

  async stop(): Promise<void> {
    await this.#listener.close(0);
    for (const group of Array.from(this.groups.values()).reverse()) await group.stop();
  }
}
