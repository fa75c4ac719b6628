import { amount, seeds } from "@ringtide/testkit/testing";
import { describe, expect, it } from "vitest";
import { encodeCommand } from "../src/commands/commands.ts";
import { compareDevice } from "./support/compare.ts";
import { Host } from "./support/host.ts";
import { Model } from "./support/model.ts";
import { SeededRandom } from "./support/random.ts";
import { randomCommand, widenSometimes } from "./support/workload.ts";

const STEPS = 220;

/** Chooses files as a leader would: adjacent ones, and only while no compaction is pending. */
function compactSome(random: SeededRandom, host: Host, replica: Host): void {
  if (host.engine.pendingCompactions > 0) return;
  const files = host.engine.files().map(({ index }) => index);
  const from = random.below(files.length + 1);
  const compact = files.slice(from, from + 1 + random.below(4));
  if (compact.length > 0) for (const one of [host, replica]) one.append({ compact });
}

describe.each(seeds(amount(1, 6)))("an engine under random commands, seed %i", (seed) => {
  it("behaves like a map of points across flushes and restarts, and equals a replica that never restarted", async () => {
    const random = new SeededRandom(seed);
    const model = new Model();
    const encoderVersionAt = (index: number) => ((index * seed) % 3 === 0 ? 1 : 2);
    const options = { blockRows: 32, maxBatchRows: 24, encoderVersionAt } as const;
    const host = await Host.start(options);
    const replica = await Host.start(options);
    const written = new Set<string>();
    const noteFiles = () => {
      for (const { name } of host.engine.files()) written.add(name);
    };
    try {
      for (let step = 0; step < STEPS; step++) {
        const command = randomCommand(random, model);
        const outcome = host.apply(command);
        expect(replica.append(encodeCommand(undefined, command))).toEqual(outcome);
        if (outcome.ok) model.apply(command);
        widenSometimes(random, model, [host, replica]);
        if (random.chance(8)) for (const one of [host, replica]) one.append("close");
        if (random.chance(5)) await host.engine.settled();
        noteFiles();
        if (random.chance(6)) compactSome(random, host, replica);
        if (random.chance(3)) await host.restart();
        if (random.chance(20)) {
          expect(host.engine.schema.deviceCount).toBe(model.devices().length);
          for (const device of model.devices()) await compareDevice(host.engine, model, device, random);
        }
      }
      for (const one of [host, replica]) await one.flushMemtable();
      for (const one of [host, replica]) await one.engine.compacted();
      expect(host.engine.memtableBytes).toBe(0);
      noteFiles();
      expect(written.size).toBeGreaterThan(3);
      expect(host.engine.files()).toEqual(replica.engine.files());
      const [records, others] = await Promise.all([host, replica].map((one) => one.records()));
      expect(records).toEqual(others);
      await host.restart();
      for (const device of model.devices())
        for (const one of [host, replica]) await compareDevice(one.engine, model, device, random);
    } finally {
      await host.destroy();
      await replica.destroy();
    }
  });
});
