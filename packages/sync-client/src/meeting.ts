import type { OwnNode } from "@ringtide/client/internal";
import { isPrefixPath, RingtideError } from "@ringtide/common";
import {
  type CopyFeed,
  type CopySource,
  type Init,
  SYNC_PROTOCOL,
  type SyncGreeting,
  type SyncSums,
  type SyncWelcome,
} from "@ringtide/proto";
import type { Connected } from "./delivery.ts";
import { feedFor, restartFromScratch } from "./feed-choice.ts";
import { pathHere, pathThere, storageGroupsThere } from "./paths.ts";
import type { SenderPorts } from "./ports.ts";
import type { SenderSettings } from "./settings.ts";
import { TargetCluster } from "./target-cluster.ts";

/** In a greeting: the sender has no feed yet, and only asks who answers. */
const NO_FEED = 0;

/** Brings both clusters together: whose rows go where, and which feed they have for it. */
export class Meeting {
  readonly #settings: SenderSettings;
  readonly #node: OwnNode;
  readonly #centre: TargetCluster;
  #beginsAnew: boolean;
  #feed = NO_FEED;
  /** Those that the centre knows of. */
  #storageGroups = "";

  constructor({ net }: SenderPorts, settings: SenderSettings, node: OwnNode) {
    this.#settings = settings;
    this.#node = node;
    this.#centre = new TargetCluster(net, settings);
    this.#beginsAnew = settings.fromStart;
  }

  /** Asks the own node what there is. Asks the centre who it is, unless that is known. */
  async begin(signal: AbortSignal): Promise<{ readonly source: CopySource; readonly feed: CopyFeed }> {
    const source = await this.#node.greet();
    const known = source.feeds.find(({ id }) => id === this.#feed);
    if (known !== undefined) return { source, feed: known };
    const welcome = await this.#greet(source, NO_FEED, signal);
    const choose = this.#beginsAnew ? restartFromScratch : feedFor;
    const feed = await choose(this.#node, source, welcome, this.#settings);
    this.#beginsAnew = false;
    this.#feed = feed.id;
    return { source, feed };
  }

  /** Opens a stream to the centre. `elsewhere`: at another node than the last one, if there is one. */
  async connect({ id, settings }: CopyFeed, elsewhere: boolean, signal: AbortSignal): Promise<Connected> {
    if (elsewhere) this.#centre.avoid();
    const source = await this.#node.greet();
    const welcome = await this.#greet(source, id, signal, settings.clusterUuid);
    if (welcome.clusterUuid !== settings.clusterUuid) {
      this.#feed = NO_FEED;
      throw new RingtideError("NET_CLOSED", "another cluster answers at the centre's address now");
    }
    const { maxChunkBytes, windowBytes: maxWindowBytes, protocol } = welcome;
    return { stream: this.#centre.open(), maxChunkBytes, maxWindowBytes, protocol };
  }

  /** Sums of what the centre has of a path of this cluster, with the paths of this cluster. */
  async *sums(path: string, signal: AbortSignal): AsyncGenerator<SyncSums> {
    const { targetPath } = this.#settings;
    await this.#greet(await this.#node.greet(), NO_FEED, signal);
    const request = { targetPath, path: pathThere(path, targetPath) };
    for await (const { series, day, count, first, last, sum, largest, firstTime } of this.#centre.sums(request, signal))
      yield { ...{ day, count, first, last, sum, largest, firstTime }, series: pathHere(series, targetPath) };
  }

  /** The UUID of the cluster that answers. It notes and creates nothing. */
  async centreUuid(source: CopySource, signal: AbortSignal): Promise<string> {
    return (await this.#greet(source, NO_FEED, signal)).clusterUuid;
  }

  /** `centreUuid`: the cluster that the feed is for. Another one notes and creates nothing. */
  #greet(source: CopySource, feed: number, signal: AbortSignal, centreUuid = ""): Promise<SyncWelcome> {
    const { clusterUuid, clusterName, precision, version } = source;
    const { targetPath } = this.#settings;
    const storageGroups = storageGroupsThere(source.storageGroups, this.#settings);
    // Only those whose rows are sent. Of two clusters that send each other their own, each would else name what the other
    // one has said, and more each time.
    const passesOn = source.sources.filter(({ path }) => {
      const there = pathThere(path, targetPath);
      return storageGroups.some((group) => isPrefixPath(group, there) || isPrefixPath(there, group));
    });
    this.#storageGroups = storageGroups.join();
    const greeting: Init<SyncGreeting> = {
      ...{ clusterUuid, clusterName, precision, version, feed, centreUuid, storageGroups },
      protocolMin: SYNC_PROTOCOL.min,
      protocolMax: SYNC_PROTOCOL.max,
      targetPath,
      passesOn,
    };
    return this.#centre.greet(greeting, signal);
  }

  /** True when a storage group was created since the centre was greeted: it has to be told. */
  hasNews({ storageGroups }: CopySource): boolean {
    return storageGroupsThere(storageGroups, this.#settings).join() !== this.#storageGroups;
  }

  close(): void {
    this.#centre.close();
  }
}
