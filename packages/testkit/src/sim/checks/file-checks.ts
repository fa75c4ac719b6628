import { type GroupNumber, groupName, type NodeId } from "@ringtide/common";
import type { ReplicaStorage, StateDigest } from "@ringtide/engine";
import { DifferenceCheck } from "./difference-check.ts";
import { Violation } from "./violation.ts";

interface Seen {
  readonly node: NodeId;
  readonly group: GroupNumber;
  readonly digest: string;
}

/**
 * Checks that equal logs produce equal files: data files with the same name must always have the same digest. A file
 * name includes the group that wrote it, and stays the same after a split.
 */
export class FileChecks {
  readonly #digests = new Map<string, Seen>();
  /** Keyed by group and log index. */
  readonly #stateDigests = new Map<string, Seen>();
  readonly differences = new DifferenceCheck();
  #agreements = 0;

  /** Skips a replica with an injected difference until it has been repaired. */
  observe(node: NodeId, group: GroupNumber, storage: Pick<ReplicaStorage, "files" | "stateDigests">): void {
    const { stateDigests } = storage;
    const known = (index: number) => this.#stateDigests.get(`${group} ${index}`)?.digest;
    if (this.differences.differs(node, group, stateDigests, known)) return;
    this.#observeFiles(node, group, storage.files());
    this.#observeStates(node, group, stateDigests);
  }

  /** Forgets what these nodes wrote for a group, because a forced quorum may reuse their log indexes. */
  forget(group: GroupNumber, nodes: readonly NodeId[]): void {
    for (const digests of [this.#digests, this.#stateDigests])
      for (const [key, seen] of digests) if (seen.group === group && nodes.includes(seen.node)) digests.delete(key);
  }

  #observeFiles(
    node: NodeId,
    group: GroupNumber,
    files: readonly { readonly name: string; readonly digest: string }[],
  ): void {
    for (const { name, digest } of files) {
      const known = this.#digests.get(name);
      if (known === undefined) this.#digests.set(name, { node, group, digest });
      else if (known.digest !== digest)
        throw new Violation(
          "identical replicas",
          `${name} of ${groupName(group)} is ${digest} on node ${node} and ${known.digest} on node ${known.node}`,
        );
    }
  }

  /** Checks that replicas with the same checkpoint always have the same state digest. */
  #observeStates(node: NodeId, group: GroupNumber, digests: readonly StateDigest[]): void {
    for (const { index, digest } of digests) {
      const key = `${group} ${index}`;
      const known = this.#stateDigests.get(key);
      if (known === undefined) this.#stateDigests.set(key, { node, group, digest });
      else if (known.digest === digest) this.#agreements += known.node === node ? 0 : 1;
      else
        throw new Violation(
          "one state digest for one checkpoint",
          `${groupName(group)} at ${index}: ${digest} on node ${node}, ${known.digest} on node ${known.node}`,
        );
    }
  }

  /** How often two replicas were found to agree. */
  get agreements(): number {
    return this.#agreements;
  }
}
