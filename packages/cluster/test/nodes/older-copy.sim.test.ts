import type { ClusterNode } from "@ringtide/cluster";
import { hasCode, sealedJson } from "@ringtide/common";
import { DiskImage } from "@ringtide/testkit";
import { expect, it } from "vitest";
import { read, readLast, write } from "../support/reads.ts";
import { simulate, type VirtualNodes } from "../support/virtual-nodes.ts";

/** A copy of a node's disk, like a snapshot of its volume. */
class Copy {
  readonly #nodes: VirtualNodes;
  readonly #id: number;
  readonly #image: DiskImage;
  readonly #generation: number;

  constructor(nodes: VirtualNodes, id: number) {
    this.#nodes = nodes;
    this.#id = id;
    this.#image = new DiskImage(nodes.machine(id).disk);
    this.#generation = this.#json(id, "ages.json").age;
  }

  #json(id: number, name: string) {
    return JSON.parse(this.#nodes.files(id).read(name).toString());
  }

  /** Resolves when the other nodes have seen a later generation of the node than this copy has. */
  untilOutdated(): Promise<void> {
    const { nodeUuid } = this.#json(this.#id, "identity.json");
    const others = [1, 2, 3].filter((id) => id !== this.#id);
    return this.#nodes.until("the others have heard of a later generation", () =>
      others.every((id) => this.#json(id, "ages.json").heard[nodeUuid] > this.#generation),
    );
  }

  putBack(): void {
    this.#nodes.kill(this.#id);
    this.#image.putBack(this.#nodes.machine(this.#id).disk);
  }
}

const codeOf = (start: Promise<ClusterNode>): Promise<string> =>
  start.then(
    () => "started",
    (error: unknown) => (hasCode(error, "DATA_DIR_STALE") ? error.code : String(error)),
  );

it("a stale copy of a data directory does not start, and rejoins with --replace", () =>
  simulate(async (nodes) => {
    await nodes.form(3, { runFragment: readLast });
    await write(nodes.node(1), 1);
    await nodes.stop(3);
    const copy = new Copy(nodes, 3);
    await nodes.start(3);
    await write(nodes.node(3), 2);
    await copy.untilOutdated();
    await nodes.stop(3);
    copy.putBack();

    expect(await codeOf(nodes.start(3))).toBe("DATA_DIR_STALE");
    // The other nodes report why the node is down.
    expect([1, 2].map((id) => nodes.node(id).cluster.localStatus().olderCopies)).toEqual([[3], [3]]);
    // The directory records that it is stale, so no other node has to be up.
    await nodes.stop(1, 2);
    expect(await codeOf(nodes.start(3))).toBe("DATA_DIR_STALE");
    await Promise.all([1, 2].map((id) => nodes.start(id)));

    nodes.files(3).write("doubts.json", sealedJson({ since: [[16, 1]] }));
    await nodes.start(3, { changes: { join: { replace: true } } });
    expect(nodes.files(3).exists("doubts.json"), "they were about the replicas of the old node").toBe(false);
    const { self } = nodes.node(3).cluster;
    expect(self).toBe(4);
    await nodes.until("the new node has the place of the old one", () =>
      nodes.node(3).cluster.members.every(({ id }) => id !== 3),
    );
    expect(nodes.node(3).cluster.localStatus().olderCopies).toBeUndefined();
    expect((await read(nodes.clock, nodes.node(3), "strong")).value).toBe("2");
    await nodes.until("what the old node left is gone", () => !nodes.files(3).exists("replaced"));
  }));

it("a member warns of flags that would do harm if its disk were not mounted", () =>
  simulate(async (nodes) => {
    const warnings = () => nodes.logged("this node is already a member").map(({ message }) => message);
    await nodes.form(1, { runFragment: readLast });
    await nodes.stop(1);
    await nodes.start(1);
    await nodes.start(2, { changes: { join: { replace: false } } });
    await nodes.stop(2);
    await nodes.start(2, { changes: { join: { replace: false } } });
    expect(warnings()).toEqual([]);
    await nodes.stop(1, 2);
    await nodes.start(1);
    await nodes.start(2, { changes: { join: { replace: true } } });
    expect(warnings()).toEqual([expect.stringContaining("a second cluster"), expect.stringContaining("--replace")]);
  }));

it("a copy that was made while the node ran is refused, though the node has not started since", () =>
  simulate(async (nodes) => {
    await nodes.form(3, { runFragment: readLast, generationIntervalMs: 1000 });
    await write(nodes.node(1), 1);
    const copy = new Copy(nodes, 2);
    await copy.untilOutdated();
    await write(nodes.node(2), 2);
    await nodes.stop(2);
    copy.putBack();
    expect(await codeOf(nodes.start(2))).toBe("DATA_DIR_STALE");
  }));

it("a node that joined while another was down detects a stale copy of that node", () =>
  simulate(async (nodes) => {
    await nodes.form(3, { runFragment: readLast, generationIntervalMs: 1000 });
    const copy = new Copy(nodes, 3);
    await copy.untilOutdated();
    copy.putBack();
    await nodes.start(4, { changes: { join: { replace: false } } });
    await nodes.stop(1, 2);
    nodes.kill(4);
    await nodes.start(4);

    const fatal: Error[] = [];
    await nodes.start(3, { changes: { onFatal: (error) => void fatal.push(error) } });
    await nodes.until("the stale node exits", () => fatal.length > 0);
    expect(fatal).toMatchObject([{ code: "DATA_DIR_STALE" }]);
  }));

it("nodes that repeatedly start at the same time are never mistaken for stale copies", () =>
  simulate(async (nodes) => {
    await nodes.form(3, { runFragment: readLast });
    for (let round = 1; round <= 3; round++) {
      await nodes.stop(1, 2, 3);
      await Promise.all([1, 2, 3].map((id) => nodes.start(id)));
      await write(nodes.node(round), round);
    }
    expect((await read(nodes.clock, nodes.node(1), "strong")).value).toBe("3");
  }));
