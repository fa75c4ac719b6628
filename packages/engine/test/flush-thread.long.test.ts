import {
  type Compute,
  createInlineCompute,
  type Disk,
  RingtideError,
  type TaskPorts,
  wrapDisk,
} from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import { seeds } from "@ringtide/testkit/testing";
import { anyLayoutOf, DataType, NEWEST_ENCODER_VERSION, RowBuilder } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { unsyncedDisk } from "../../../test/support/unsynced-disk.ts";
import type { Command } from "../src/api.ts";
import { FlushThread } from "../src/writing/flush-task.ts";
import { range } from "./support/blocks.ts";
import { useHosts } from "./support/fixtures.ts";
import { Model } from "./support/model.ts";
import { SeededRandom } from "./support/random.ts";
import { randomCommand } from "./support/workload.ts";

const start = useHosts();
const { DOUBLE, INT64, TEXT } = DataType;
const LAYOUT = anyLayoutOf(["d", "p", "i", "t"], [DOUBLE, DOUBLE, INT64, TEXT]);

/** Narrow rows, some of them late or repeated. The first device fills its buffer, and so also has a block. */
function fleetBatch(random: SeededRandom, round: number): Command {
  const builder = new RowBuilder();
  for (const row of range(0, 3000)) {
    const device = row % 2 === 0 ? 0 : random.below(random.pick([10, 200]));
    const time = BigInt(3000 * round + row - random.below(40));
    // The encoder versions differ in how they store the multiples of π.
    const values = [random.below(900) / 10, Math.PI * random.below(3), BigInt(row * row), `t${row % 3}`];
    builder.addRow(`root.a.fleet${device}`, LAYOUT, time, values);
  }
  return { kind: "insertBatch", batch: builder.finish() };
}

/** Clones input and output as a real thread does. Every third task fails. */
function unreliableThread(): Compute & { succeeded: number } {
  const inline = createInlineCompute({ clock: systemClock } as TaskPorts);
  let tasks = 0;
  return {
    succeeded: 0,
    async run(task, input, options) {
      if (++tasks % 3 === 0) throw new RingtideError("INTERNAL", "the worker thread ended");
      const output = await inline.run(task, input, options);
      this.succeeded++;
      return output;
    },
    close: () => inline.close(),
  };
}

it.each(seeds(1))("files are the same with a flush thread, also if it fails, seed %i", async (seed) => {
  const random = new SeededRandom(seed);
  const compute = unreliableThread();
  // Buffered rows become blocks with the encoder of the previous FLUSH, so the version changes each time.
  let flushes = 0;
  const encoderVersionAt = () => (flushes % 2 === 0 ? NEWEST_ENCODER_VERSION : 1);
  const options = { encoderVersionAt, blockRows: 64 };
  const hosts = [await start(options), await start({ ...options, flushThread: new FlushThread(compute, systemClock) })];
  const deletion = { kind: "deleteData", patterns: ["root.a.fleet1*.d"], from: 100n, to: 8000n } as const;
  for (; flushes < 6; flushes++) {
    const others = range(0, 8).map(() => randomCommand(random, new Model()));
    const commands = [fleetBatch(random, flushes), ...others, deletion];
    for (const host of hosts) {
      for (const command of commands) host.apply(command);
      await host.flushMemtable();
    }
  }
  const [without, withThread] = await Promise.all(hosts.map((host) => host.records()));
  expect(compute.succeeded).toBe(4);
  expect(without?.length).toBeGreaterThan(6);
  expect(withThread).toEqual(without);
});

it("encodes a memtable once while the disk is full", async () => {
  const inner = unsyncedDisk();
  let refusals = 1;
  const open: Disk["open"] = (path, mode) =>
    path.includes("/files/") && refusals-- > 0
      ? Promise.reject(new RingtideError("DISK_FULL", path))
      : inner.open(path, mode);
  const compute = unreliableThread();
  const host = await start({ disk: wrapDisk(inner, { open }), flushThread: new FlushThread(compute, systemClock) });
  host.apply(fleetBatch(new SeededRandom(1), 0));
  await host.flushMemtable();
  expect(refusals).toBeLessThan(0);
  expect(compute.succeeded).toBe(1);
});
