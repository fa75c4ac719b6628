import { type Compute, createInlineCompute, sleep, type TaskPorts } from "@ringtide/common";
import { eventually } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { FlushThread } from "../src/writing/flush-task.ts";
import { HastyClock } from "./support/clocks.ts";
import { insert, noise, rowsFrom, useHosts } from "./support/fixtures.ts";
import type { Host } from "./support/host.ts";

const MIB = 1024 * 1024;
/** A block of random numbers, eight bytes each. */
const ROWS = 65_536;

const startHost = useHosts();

/** Half a MiB for each device. */
function fill(host: Host, devices: number, from = 0): void {
  for (let i = 0; i < devices; i++) insert(host, rowsFrom(from, ROWS, `root.sg.d${i}`, noise()));
}

async function nextCheckpoint({ engine }: Host): Promise<void> {
  const before = engine.checkpointIndex;
  await eventually("the flush has finished", async () => engine.checkpointIndex > before);
}

/** Inserts a row now, and one whenever the flush sleeps. */
function keepWriting(host: Host, clock: HastyClock): void {
  const write = (time: number) => insert(host, rowsFrom(time, 1, "root.sg.new"));
  write(0);
  clock.onWait = write;
}

it("throttles a flush while new rows arrive", async () => {
  const clock = new HastyClock({ isStill: true });
  const host = await startHost({ clock });
  fill(host, 8);
  const beganMs = clock.monotonicMs();
  host.append("close");
  keepWriting(host, clock);
  await nextCheckpoint(host);
  const bytesPerMs = (host.engine.files()[0]?.sizeBytes ?? 0) / (clock.monotonicMs() - beganMs);
  expect(bytesPerMs * 1000).toBeLessThan(9 * MIB);
  expect(clock.waits.length).toBeGreaterThan(0);
});

it("throttles the writes after a long wait for the flush thread, during which a row arrived", async () => {
  const clock = new HastyClock({ isStill: true });
  const ports: Partial<TaskPorts> = { clock };
  const inline = createInlineCompute(ports as TaskPorts);
  const compute: Compute = {
    run: async (task, input, options) => {
      await sleep(clock, 5000);
      insert(host, rowsFrom(0, 1, "root.sg.new"));
      return inline.run(task, input, options);
    },
    close: () => inline.close(),
  };
  const host = await startHost({ clock, flushThread: new FlushThread(compute, clock) });
  for (let i = 0; i < 200; i++) insert(host, rowsFrom(0, 3, `root.sg.d${i}`));
  host.append("close");
  await nextCheckpoint(host);
  expect(clock.waits[0]).toBe(5000);
  expect(clock.waits.length).toBeGreaterThan(1);
});

it("flushes at full speed when no new rows arrive", async () => {
  const clock = new HastyClock();
  const host = await startHost({ clock });
  fill(host, 8);
  host.append("close");
  await nextCheckpoint(host);
  expect(clock.waits).toEqual([]);
});

it.each([
  { waits: "nobody", share: 0.6 },
  { waits: "a caller", share: 0.3 },
])("yields the event loop to new rows while it encodes single rows, and $waits waits", async ({ waits, share }) => {
  const clock = new HastyClock({ isStill: true, lookMs: 0.1 });
  const host = await startHost({ clock });
  for (let i = 0; i < 200; i++) insert(host, rowsFrom(0, 3, `root.sg.d${i}`));
  const beganMs = clock.monotonicMs();
  host.append("close");
  keepWriting(host, clock);
  await (waits === "nobody" ? nextCheckpoint(host) : host.engine.settled());
  const restedMs = clock.waits.reduce((sum, ms) => sum + ms, 0);
  expect(restedMs / (clock.monotonicMs() - beganMs)).toBeGreaterThan(share);
});

it("flushes at full speed when a caller waits for the file", async () => {
  const clock = new HastyClock();
  const host = await startHost({ clock });
  fill(host, 8);
  await host.flushMemtable();
  expect(clock.waits).toEqual([]);
});

it("flushes at full speed when newer rows fill memory", async () => {
  const clock = new HastyClock();
  const host = await startHost({ clock });
  fill(host, 8);
  host.append("close");
  fill(host, 3, ROWS);
  await nextCheckpoint(host);
  expect(clock.waits).toEqual([]);
});
