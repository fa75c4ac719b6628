import { rmSync } from "node:fs";
import { join } from "node:path";
import { amount, seeds } from "@ringtide/testkit/testing";
import { describe, expect, it } from "vitest";
import { encodeCommand } from "../src/commands/commands.ts";
import { compareDevice } from "./support/compare.ts";
import { Copy } from "./support/copy.ts";
import { Host, type LogEntry } from "./support/host.ts";
import { Model } from "./support/model.ts";
import { SeededRandom } from "./support/random.ts";
import { randomCommand, widenSometimes } from "./support/workload.ts";

const STEPS = amount(120, 200);
const FEED = 7;

/** A group of two replicas, and a sync target that follows it. */
class World {
  readonly random: SeededRandom;
  readonly model = new Model();
  readonly replicas: readonly Host[];
  readonly copy: Copy;

  constructor(seed: number, replicas: readonly Host[], copy: Copy) {
    this.random = new SeededRandom(seed);
    this.replicas = replicas;
    this.copy = copy;
  }

  get leader(): Host {
    return this.replicas[0] as Host;
  }

  append(entry: LogEntry): void {
    const outcomes = this.replicas.map((one) => one.append(entry));
    expect(outcomes[1]).toEqual(outcomes[0]);
  }

  write(): void {
    const command = randomCommand(this.random, this.model);
    this.append(encodeCommand(undefined, command));
    if (this.leader.outcomes.at(-1)?.ok) this.model.apply(command);
    widenSometimes(this.random, this.model, this.replicas);
  }

  /** Proposes a compaction like a leader that may have missed the newest feed position. */
  merge(): void {
    const { engine } = this.leader;
    if (engine.pendingCompactions > 0) return;
    const feedPositions = engine.feeds().flatMap(({ done, end }) => [done?.index ?? 0, end?.index ?? 0]);
    const feedPosition = Math.max(0, ...feedPositions);
    const newest = this.random.chance(80) ? feedPosition : 0;
    const stretchOf = (order: number) => feedPositions.filter((index) => index < order).length;
    const files = engine.files();
    const first = this.random.pick(files);
    if (first === undefined) return;
    const inputs = files.filter(({ order }) => newest === 0 || stretchOf(order) === stretchOf(first.order));
    this.append({ compact: inputs.map(({ index }) => index), feedPosition: newest });
  }

  /** Sends the sync target its missing changes, from any replica. */
  async round({ isInterrupted = false } = {}): Promise<void> {
    const { random, copy, replicas } = this;
    const news = [{ id: FEED, has: copy.has, note: undefined }];
    this.append({ close: { feedPosition: 1 + random.below(1e9), news, flushedMs: 0, gone: [] } });
    const replica = random.pick(replicas);
    await replica.engine.settled();
    const end = replica.engine.feeds()[0]?.end;
    if (end === undefined) throw new Error("the range has an end");
    if (isInterrupted) for (let more = random.below(20); more > 0; more--) this.write();
    if (isInterrupted && random.chance(50)) {
      this.append("close");
      await replica.engine.settled();
    }
    const directory = join(replica.directory, "range");
    await replica.engine.exportRange(FEED, end, directory);
    await copy.take(directory, end, { breaksOff: isInterrupted && random.chance(50) });
    rmSync(directory, { recursive: true });
  }

  async compare(): Promise<void> {
    const { engine } = this.copy.host;
    expect(engine.schema.deviceCount).toBe(this.model.devices().length);
    for (const device of this.model.devices()) await compareDevice(engine, this.model, device, this.random);
  }
}

describe.each(seeds(amount(1, 30)))("a sync target that follows a feed, seed %i", (seed) => {
  it("equals the group, whatever is written, deleted, compacted, restarted and sent twice meanwhile", async () => {
    const options = { blockRows: 32, maxBatchRows: 24 };
    const replicas = [await Host.start(options), await Host.start(options)];
    const copy = await Copy.start(new SeededRandom(seed + 1000), FEED);
    const world = new World(seed, replicas, copy);
    const { random } = world;
    try {
      for (let step = 0; step < STEPS; step++) {
        world.write();
        if (random.chance(8)) world.append("close");
        if (random.chance(8)) world.merge();
        if (random.chance(4)) await random.pick(replicas).restart();
        if (random.chance(6)) await world.round({ isInterrupted: true });
        if (random.chance(6)) {
          for (let rounds = 0; rounds < 2; rounds++) await world.round();
          await world.compare();
        }
      }
      for (let rounds = 0; rounds < 2; rounds++) await world.round();
      await world.compare();
      for (const { engine } of replicas) {
        await engine.settled();
        await engine.compacted();
      }
      const [records, others] = await Promise.all(replicas.map((one) => one.records()));
      expect(records).toEqual(others);
    } finally {
      for (const one of [...replicas, copy.host]) await one.destroy();
    }
  });
});
