import { assert, type Clock, parseAddress, pathWeight, RecentlyUsed } from "@ringtide/common";
import { ClusterCheck } from "./cluster-check.ts";
import { type LinkSettings, NodeLink } from "./node-link.ts";
import type { PingResult, Suspicion } from "./node-monitor.ts";

/** How long a failed node is skipped if no other node is known to work. Also the pause between pings to it. */
const DOWN_MS = 1000;
/** Exceeds the size of any cluster. It bounds the addresses that a faulty node can make the client store. */
const MAX_NODES = 1024;
const PING_TIMEOUT_MS = 1000;
/** Limits the connections that one search for an alternative opens in a large cluster. */
const MAX_CANDIDATES = 4;

interface Failure {
  readonly atMs: number;
  /** Infinity while a ping is pending. */
  nextPingAtMs: number;
}

/** The nodes that the session knows. Requests without a preferred node go to the *home* node, until that fails. */
export class NodePool {
  readonly #settings: LinkSettings;
  readonly #clock: Clock;
  readonly #links = new Map<string, NodeLink>();
  /** The nodes that have failed and not recovered since, in the order of their last failure. */
  readonly #failures = new Map<NodeLink, Failure>();
  /** The nodes that have responded and not failed since. */
  readonly #working = new Set<NodeLink>();
  readonly #clusterCheck = new ClusterCheck();
  #home = 0;
  #searches = 0;

  constructor(settings: LinkSettings, clock: Clock) {
    this.#settings = settings;
    this.#clock = clock;
  }

  /** Returns the link for an address, adding it if it is new. Returns undefined if the pool is full. */
  add(address: string): NodeLink | undefined {
    const known = this.#links.get(address);
    if (known !== undefined || this.#links.size >= MAX_NODES) return known;
    const link: NodeLink = new NodeLink(parseAddress(address), this.#settings, this.#clusterCheck, (suspicion) =>
      this.#findAlternative(link, suspicion),
    );
    this.#links.set(link.address, link);
    return link;
  }

  /** Adds an address that the application gave. */
  addGiven(address: string): void {
    const link = this.add(address);
    if (link !== undefined) this.#clusterCheck.addGiven(link.address);
  }

  get links(): readonly NodeLink[] {
    return [...this.#links.values()];
  }

  /**
   * Chooses the node at `preferred`, else the home node, or the node after `failedLast`, so that retries reach every
   * node. Skips failed nodes. If all have failed, returns the one that failed first.
   */
  pick(preferred?: string, failedLast?: NodeLink): NodeLink {
    this.#pingFailedNodes();
    const wanted = preferred === undefined ? undefined : this.add(preferred);
    if (wanted !== undefined && wanted !== failedLast && !this.#isAvoided(wanted)) return wanted;
    const links = this.links;
    for (let i = 0; i < links.length; i++) {
      const at = (this.#home + i) % links.length;
      const link = links[at];
      if (link === undefined || this.#isAvoided(link)) continue;
      this.#home = at;
      if (failedLast === undefined || (failedLast === wanted && link !== wanted)) return link;
      return this.after(failedLast).find((other) => !this.#isAvoided(other)) ?? link;
    }
    const [first] = this.#failures.keys();
    assert(first !== undefined, "a session knows at least one node");
    return first;
  }

  #isAvoided(link: NodeLink): boolean {
    const failure = this.#failures.get(link);
    if (failure === undefined) return false;
    // Unless another node works, the failed one may be the only node that this client can reach.
    return this.#working.size > 0 || this.#clock.monotonicMs() < failure.atMs + DOWN_MS;
  }

  /** Requests start these pings, but do not wait for them. Pings on a timer could keep an idle process alive. */
  #pingFailedNodes(): void {
    for (const [link, failure] of this.#failures) {
      if (this.#clock.monotonicMs() < failure.nextPingAtMs) continue;
      failure.nextPingAtMs = Number.POSITIVE_INFINITY;
      void this.#ping(link).then(() => {
        failure.nextPingAtMs = this.#clock.monotonicMs() + DOWN_MS;
      });
    }
  }

  async #ping(link: NodeLink): Promise<PingResult> {
    const result = await link.ping({ timeoutMs: PING_TIMEOUT_MS });
    if (result === "ready") this.#markWorking(link);
    return result;
  }

  /** Pings some other nodes, and returns the first that is in a better state than `suspect`. */
  #findAlternative(suspect: NodeLink, suspicion: Suspicion): Promise<NodeLink | undefined> {
    const others = this.after(suspect);
    const start = (this.#searches++ * MAX_CANDIDATES) % Math.max(1, others.length);
    const candidates = [...others.slice(start), ...others.slice(0, start)].slice(0, MAX_CANDIDATES);
    return new Promise((resolve) => {
      let lastResort: NodeLink | undefined;
      const pings = candidates.map(async (link) => {
        const result = await this.#ping(link);
        if (result === "ready") resolve(link);
        // An impaired node still serves some reads.
        if (suspicion === "silent" && result === "impaired") lastResort ??= link;
      });
      void Promise.all(pings).then(() => resolve(lastResort));
    });
  }

  /** All other nodes, beginning with the one that follows `link`. */
  after(link: NodeLink): readonly NodeLink[] {
    const { links } = this;
    const at = links.indexOf(link);
    return [...links.slice(at + 1), ...links.slice(0, at)];
  }

  makeHome(link: NodeLink): void {
    this.#home = this.links.indexOf(link);
  }

  /** Marks the node as failed, so that `pick` skips it until it responds to a ping. */
  down(link: NodeLink): void {
    const atMs = this.#clock.monotonicMs();
    this.#working.delete(link);
    this.#failures.delete(link);
    this.#failures.set(link, { atMs, nextPingAtMs: atMs + DOWN_MS });
  }

  /** Marks `link` as failed. If it was the home node, `target` replaces it. */
  failOver(link: NodeLink, target: NodeLink): void {
    this.down(link);
    if (this.links[this.#home] === link) this.makeHome(target);
  }

  /** Records a successful request. An isolated node serves some reads, so this clears a failure only if no node works. */
  served(link: NodeLink): void {
    if (this.#working.size === 0 || !this.#failures.has(link)) this.#markWorking(link);
  }

  #markWorking(link: NodeLink): void {
    this.#failures.delete(link);
    this.#working.add(link);
  }
}

/** Caches the leader of each device's group, for the `limit` most recently used devices. */
export class LeaderHints {
  readonly #limit: number;
  /** The cache's size is a number of devices, in which long paths count several times. */
  readonly #addressOf = new RecentlyUsed<string>();

  constructor(limit: number) {
    this.#limit = limit;
  }

  get(device: string): string | undefined {
    return this.#addressOf.get(device);
  }

  set(device: string, address: string): void {
    this.#addressOf.put(device, address, pathWeight(device));
    this.#addressOf.shrinkTo(this.#limit);
  }

  forget(device: string): void {
    this.#addressOf.delete(device);
  }
}
