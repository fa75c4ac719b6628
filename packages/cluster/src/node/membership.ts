import type { NodeId } from "@ringtide/common";
import { addressText, type NodeAddresses, type NodeRecord } from "../base/members.ts";
import type { WrongAddress } from "../base/status.ts";
import { type IdentityFile, membersIn, withFence } from "../formation/identity.ts";
import type { MetaState } from "../meta/state.ts";

/** An upper bound on the nodes that join while this one is down. */
const MAX_NEWER = 100;

/**
 * The members of the cluster, as far as this node knows. After a restart, the identity file may be more up to date than
 * the meta state, which has to catch up first.
 */
export class Membership {
  readonly self: NodeId;
  /** The members at whose address another node answers. The address book maintains the list. */
  wrongAddresses: readonly WrongAddress[] = [];
  readonly #identity: IdentityFile;
  #state: MetaState | undefined;
  /** The current addresses of members for which the cluster still records an old one. */
  readonly #met = new Map<NodeId, { readonly now: NodeAddresses; readonly instead: string }>();

  /** Members that called before they appeared in the meta state. */
  readonly #newer = new Map<NodeId, NodeRecord>();

  constructor(self: NodeId, identity: IdentityFile) {
    this.self = self;
    this.#identity = identity;
  }

  /** Uses the meta state as a source from now on. */
  follow(state: MetaState): void {
    this.#state = state;
  }

  /** Records a member's current address. Returns false if nothing changes. */
  met(node: NodeId, now: NodeAddresses): boolean {
    const known = this.find(node);
    if (known === undefined || addressText(known.addresses) === addressText(now)) return false;
    const instead = this.#listed.find(({ id }) => id === node)?.addresses ?? known.addresses;
    this.#met.set(node, { now, instead: addressText(instead) });
    return true;
  }

  /**
   * Handles a call from an unknown node. If it may have joined after the members that this node knows, counts it as a
   * member and returns true.
   */
  meetNewer(node: NodeRecord): boolean {
    if (node.id <= this.#lastKnown || this.#newer.size >= MAX_NEWER) return false;
    this.#newer.set(node.id, node);
    return true;
  }

  /** The highest node id that this node knows. */
  get #lastKnown(): NodeId {
    return Math.max(this.#state?.plan.lastNode ?? 0, ...this.#listed.map(({ id }) => id));
  }

  get list(): readonly NodeRecord[] {
    if (this.#newer.size === 0) return this.#known;
    const last = this.#lastKnown;
    const newer = Array.from(this.#newer.values()).filter(({ id }) => id > last);
    return [...this.#known, ...withFence(this.#identity.now, newer)];
  }

  get #known(): readonly NodeRecord[] {
    if (this.#met.size === 0) return this.#listed;
    return this.#listed.map((member) => {
      const met = this.#met.get(member.id);
      return met?.instead === addressText(member.addresses) ? { ...member, addresses: met.now } : member;
    });
  }

  get #listed(): readonly NodeRecord[] {
    const { now } = this.#identity;
    const state = this.#state;
    return state !== undefined && state.appliedIndex >= (now.known?.index ?? 0)
      ? withFence(now, state.members)
      : membersIn(now);
  }

  isInLeaderSite(node: NodeId = this.self): boolean {
    return this.#state?.isInLeaderSite(node) ?? true;
  }

  get others(): readonly NodeId[] {
    return this.list.flatMap(({ id, isLost }) => (id === this.self || isLost ? [] : [id]));
  }

  find(node: NodeId): NodeRecord | undefined {
    return this.list.find(({ id }) => id === node);
  }

  /** Whether the node is a former member. */
  isRemoved(node: NodeId): boolean {
    const state = this.#state;
    return state !== undefined && node <= state.plan.lastNode && this.find(node) === undefined;
  }

  /** Saves the members in the data directory, so that the next start finds them without a seed. */
  async save(): Promise<void> {
    const last = this.#lastKnown;
    for (const id of this.#newer.keys()) if (id <= last) this.#newer.delete(id);
    const state = this.#state;
    const { now } = this.#identity;
    if (state === undefined || state.appliedIndex < (now.known?.index ?? 0)) return;
    if (JSON.stringify(membersIn(now)) === JSON.stringify(withFence(now, state.members))) return;
    const known = { index: state.appliedIndex, nodes: state.members, lastNode: state.plan.lastNode };
    await this.#identity.change({ known });
  }
}
