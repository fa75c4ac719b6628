import type { OwnNode } from "@ringtide/client/internal";
import {
  isPrefixPath,
  omissionText,
  omittedPolicies,
  pathAtSource,
  policyOfPath,
  RingtideError,
  uncopiedAliasText,
} from "@ringtide/common";
import {
  type ChangeFeed,
  type CopySource,
  type Init,
  SYNC_PROTOCOL,
  type SyncGreeting,
  type SyncSums,
  type SyncWelcome,
} from "@ringtide/proto";
import type { Connected } from "./delivery.ts";
import { feedFor, restartFromScratch } from "./feed-choice.ts";
import { defaultPoliciesThere, pathThere, policiesOf, storageGroupsThere } from "./paths.ts";
import type { SenderPorts } from "./ports.ts";
import type { SenderSettings } from "./settings.ts";
import { TargetCluster } from "./target-cluster.ts";

/** The feed id in a greeting that only asks for the target's identity. */
const NO_FEED = 0;

/** Performs the handshake with the local node and the target, and finds the feed that connects the two clusters. */
export class Meeting {
  readonly #settings: SenderSettings;
  readonly #node: OwnNode;
  readonly #target: TargetCluster;
  readonly #logger: SenderPorts["logger"];
  #beginsAnew: boolean;
  #feed = NO_FEED;
  /** The storage groups that the target was last told about. */
  #storageGroups = "";
  /** Likewise for `chosenDefaults`. */
  #defaults = "";
  /** The latest notes on retention policies, which are logged only when they are new. */
  readonly #notes: Record<"source" | "target", readonly string[]> = { source: [], target: [] };

  constructor({ net, logger }: SenderPorts, settings: SenderSettings, node: OwnNode) {
    this.#settings = settings;
    this.#node = node;
    this.#logger = logger;
    this.#target = new TargetCluster(net, settings);
    this.#beginsAnew = settings.fromStart;
  }

  /** Reads the local node's state and finds the feed. Contacts the target only if the feed is not known yet. */
  async begin(signal: AbortSignal): Promise<{ readonly source: CopySource; readonly feed: ChangeFeed }> {
    const source = await this.#node.greet();
    const known = source.feeds.find(({ id }) => id === this.#feed);
    if (known !== undefined) return { source, feed: known };
    const welcome = await this.#greet(source, NO_FEED, signal);
    const choose = this.#beginsAnew ? restartFromScratch : feedFor;
    const feed = await choose(this.#node, source, welcome, this.#settings);
    if (this.#beginsAnew)
      this.#logger.warn(
        "all rows will be sent again. Remove --from-start now, or the next start will also send them again",
      );
    this.#beginsAnew = false;
    this.#feed = feed.id;
    return { source, feed };
  }

  /** Names the retention policies that are not sent, and passes on a changed default even if there are no new rows. */
  async followPolicies(source: CopySource, { id, settings }: ChangeFeed, signal: AbortSignal): Promise<void> {
    const omissions = omittedPolicies(this.#settings.storageGroups, policiesOf(source));
    const aliased = Array.from(policiesOf(source).values()).flatMap((database) => database.aliased ?? []);
    const sentAliased = this.#settings.targetPath === "root" ? storageGroupsThere(aliased, this.#settings) : [];
    this.#log("source", [
      ...omissions.map((omission) => `${omissionText(omission)}: only the named paths are sent`),
      ...sentAliased.map(uncopiedAliasText),
    ]);
    if (this.#chosenDefaults(source).join() !== this.#defaults)
      await this.#greet(source, id, signal, settings.clusterUuid);
  }

  /** Returns the defaults of the databases that have other policies than `autogen`. */
  #chosenDefaults(source: CopySource): readonly string[] {
    const policies = policiesOf(source);
    const databaseOf = (path: string) => policyOfPath(pathAtSource(path, this.#settings.targetPath)).database;
    return defaultPoliciesThere(source, this.#settings).filter((path) => policies.has(databaseOf(path)));
  }

  /** Tells the target how far it is behind. Without new rows, this is the only contact of a round. */
  async reportLag(signal: AbortSignal): Promise<void> {
    const source = await this.#node.greet();
    const feed = source.feeds.find(({ id }) => id === this.#feed);
    if (feed === undefined) return;
    const { secondsBehind } = await this.#node.lag(feed.id);
    const lagMs = secondsBehind === undefined ? undefined : secondsBehind * 1000;
    await this.#greet(source, feed.id, signal, feed.settings.clusterUuid, lagMs);
  }

  #log(side: "source" | "target", notes: readonly string[]): void {
    for (const note of notes) if (!this.#notes[side].includes(note)) this.#logger.warn(note);
    this.#notes[side] = notes;
  }

  /** Opens a stream to the target. With `elsewhere`, prefers another node than the last one. */
  async connect({ id, settings }: ChangeFeed, elsewhere: boolean, signal: AbortSignal): Promise<Connected> {
    if (elsewhere) this.#target.avoid();
    const source = await this.#node.greet();
    const welcome = await this.#greet(source, id, signal, settings.clusterUuid);
    if (welcome.clusterUuid !== settings.clusterUuid) {
      this.#feed = NO_FEED;
      throw new RingtideError("NET_CLOSED", "another cluster now responds at the target's address");
    }
    const { maxChunkBytes, windowBytes: maxWindowBytes } = welcome;
    return { stream: this.#target.open(), maxChunkBytes, maxWindowBytes };
  }

  /** Yields the target's daily sums for a source path, with series paths translated back to the source's. */
  async *sums(path: string, signal: AbortSignal): AsyncGenerator<SyncSums> {
    const { targetPath } = this.#settings;
    await this.#greet(await this.#node.greet(), NO_FEED, signal);
    const request = { targetPath, path: pathThere(path, targetPath) };
    for await (const { series, day, count, first, last, sum, largest, firstTime } of this.#target.sums(request, signal))
      yield { ...{ day, count, first, last, sum, largest, firstTime }, series: pathAtSource(series, targetPath) };
  }

  /** Returns the UUID of the responding cluster, without changing anything there. */
  async targetUuid(source: CopySource, signal: AbortSignal): Promise<string> {
    return (await this.#greet(source, NO_FEED, signal)).clusterUuid;
  }

  /** `targetUuid` is the cluster that the feed belongs to. Any other cluster records and creates nothing. */
  async #greet(
    source: CopySource,
    feed: number,
    signal: AbortSignal,
    centreUuid = "",
    lagMs?: number,
  ): Promise<SyncWelcome> {
    const { clusterUuid, clusterName, precision, version } = source;
    const { targetPath } = this.#settings;
    const storageGroups = storageGroupsThere(source.storageGroups, this.#settings);
    // List only the sources whose rows are actually relayed. Otherwise two clusters that sync to each other would echo
    // each other's lists, which would grow with every greeting.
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
      periodMs: this.#settings.periodMs,
      ...(lagMs !== undefined && { lag: { ms: lagMs } }),
      defaultPolicies: [...defaultPoliciesThere(source, this.#settings)],
    };
    const welcome = await this.#target.greet(greeting, signal);
    if (feed === NO_FEED) return welcome;
    this.#defaults = this.#chosenDefaults(source).join();
    this.#log("target", welcome.policyNotes);
    return welcome;
  }

  /** Returns true if the storage groups have changed since the last greeting, so that the target needs a new one. */
  hasNews({ storageGroups }: CopySource): boolean {
    return storageGroupsThere(storageGroups, this.#settings).join() !== this.#storageGroups;
  }

  close(): void {
    this.#target.close();
  }
}
