import { cpSync, existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import type { ClusterNode, ClusterOptions } from "@ringtide/cluster";
import { hasCode, sealedJson } from "@ringtide/common";
import { expect, it, onTestFinished } from "vitest";
import { chooseAddresses, eventually, nodeOptions, startNode, temporaryDirectory } from "../support/nodes.ts";
import { read, readLast, write } from "../support/reads.ts";

/** Three nodes on real disks, whose directories can be copied and put back. */
class Copied {
  readonly #directory = temporaryDirectory();
  readonly #running = new Map<number, ClusterNode>();
  readonly #seeds;
  readonly #changes: Partial<ClusterOptions>;

  private constructor(seeds: Awaited<ReturnType<typeof chooseAddresses>>, changes: Partial<ClusterOptions>) {
    this.#seeds = seeds;
    this.#changes = { runFragment: readLast, ...changes };
    onTestFinished(async () => {
      for (const node of this.#running.values()) await node.close();
      this.#directory.remove();
    });
  }

  static async form(changes: Partial<ClusterOptions> = {}): Promise<Copied> {
    const copied = new Copied(await chooseAddresses(3), changes);
    await copied.start(1, 2, 3);
    return copied;
  }

  pathOf(number: number): string {
    return `${this.#directory.path}/node-${number}`;
  }

  node(number: number): ClusterNode {
    return this.#running.get(number) as ClusterNode;
  }

  async start(...numbers: readonly number[]): Promise<void> {
    await Promise.all(numbers.map((number) => this.startWith(number, {})));
  }

  async startWith(number: number, changes: Partial<ClusterOptions>): Promise<void> {
    const options = nodeOptions(this.#directory.path, this.#seeds, number - 1, { ...this.#changes, ...changes });
    this.#running.set(number, await startNode(options));
  }

  async stop(...numbers: readonly number[]): Promise<void> {
    for (const number of numbers) {
      await this.node(number).close();
      this.#running.delete(number);
    }
  }

  agesOf(number: number) {
    return JSON.parse(readFileSync(`${this.pathOf(number)}/ages.json`, "utf8"));
  }

  identityOf(number: number) {
    return JSON.parse(readFileSync(`${this.pathOf(number)}/identity.json`, "utf8"));
  }

  /** Copies the directory of a node that is stopped, or has nothing to write. */
  copy(number: number): void {
    cpSync(this.pathOf(number), `${this.pathOf(number)}-copy`, { recursive: true });
  }

  /** Resolves when the others have heard that the node is older than its copy. */
  async heardSince(number: number): Promise<void> {
    const { age } = JSON.parse(readFileSync(`${this.pathOf(number)}-copy/ages.json`, "utf8"));
    const { nodeUuid } = this.identityOf(number);
    const others = [1, 2, 3].filter((id) => id !== number);
    await eventually("the others have heard that it is older now", () =>
      others.every((id) => this.agesOf(id).heard[nodeUuid] > age),
    );
  }

  putBack(number: number): void {
    rmSync(this.pathOf(number), { recursive: true });
    cpSync(`${this.pathOf(number)}-copy`, this.pathOf(number), { recursive: true });
  }
}

const codeOf = (start: Promise<void>): Promise<string> =>
  start.then(
    () => "started",
    (error: unknown) => (hasCode(error, "DATA_DIR_STALE") ? error.code : String(error)),
  );

it("an older copy of a directory does not start, and comes back with --replace", async () => {
  const copied = await Copied.form();
  await write(copied.node(1), 1);
  await copied.stop(3);
  copied.copy(3);
  await copied.start(3);
  await write(copied.node(3), 2);
  await copied.heardSince(3);
  await copied.stop(3);
  copied.putBack(3);

  expect(await codeOf(copied.start(3))).toBe("DATA_DIR_STALE");
  // The others can tell why the node is away.
  expect([1, 2].map((id) => copied.node(id).cluster.localStatus().olderCopies)).toEqual([[3], [3]]);
  // The directory remembers it, so nobody has to be there to tell.
  await copied.stop(1, 2);
  expect(await codeOf(copied.start(3))).toBe("DATA_DIR_STALE");
  await copied.start(1, 2);

  const doubts = `${copied.pathOf(3)}/doubts.json`;
  writeFileSync(doubts, sealedJson({ since: [[16, 1]] }));
  await copied.startWith(3, { join: { replace: true } });
  expect(existsSync(doubts), "they were about the replicas of the old node").toBe(false);
  const { self } = copied.node(3).cluster;
  expect(self).toBe(4);
  await eventually("the new node has the place of the old one", () =>
    copied.node(3).cluster.members.every(({ id }) => id !== 3),
  );
  expect(copied.node(3).cluster.localStatus().olderCopies).toBeUndefined();
  expect((await read(copied.node(3), "strong")).value).toBe("2");
  await eventually("what the old node left is gone", () => !existsSync(`${copied.pathOf(3)}/replaced`));
});

it("a copy that was made while the node ran is refused, though the node has not started since", async () => {
  const copied = await Copied.form({ ageIntervalMs: 1000 });
  await write(copied.node(1), 1);
  copied.copy(2);
  await copied.heardSince(2);
  await write(copied.node(2), 2);
  await copied.stop(2);
  copied.putBack(2);
  expect(await codeOf(copied.start(2))).toBe("DATA_DIR_STALE");
});

it("nodes that start all at once, again and again, are never taken for older copies", async () => {
  const copied = await Copied.form();
  for (let round = 1; round <= 3; round++) {
    await copied.stop(1, 2, 3);
    await copied.start(1, 2, 3);
    await write(copied.node(round), round);
  }
  expect((await read(copied.node(1), "strong")).value).toBe("3");
});
