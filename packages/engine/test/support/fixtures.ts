import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { SEED, SeededRandom } from "@ringtide/testkit/testing";
import { DataType, MAX_TIME, MIN_TIME } from "@ringtide/tsfile";
import { afterEach, expect } from "vitest";
import { scanDevice } from "../../../../test/support/device-reads.ts";
import type { DeviceBlock } from "../../src/api.ts";
import { block, collect, range, rowsOf } from "./blocks.ts";
import { Host, type HostOptions } from "./host.ts";

export const ALWAYS = { from: MIN_TIME, to: MAX_TIME };
export const DEVICE = "root.sg.d";
const { signal } = new AbortController();

/** Starts hosts and removes them after the test. */
export function useHosts(): (options?: HostOptions) => Promise<Host> {
  const hosts: Host[] = [];
  afterEach(async () => {
    for (const host of hosts.splice(0)) await host.destroy();
  });
  return async (options = {}) => {
    const host = await Host.start(options);
    hosts.push(host);
    return host;
  };
}

/** Makes directories and removes them after the test. */
export function useDirectories(): () => string {
  const directories: string[] = [];
  afterEach(() => {
    for (const directory of directories.splice(0)) rmSync(directory, { recursive: true, force: true });
  });
  return () => {
    const directory = mkdtempSync(join(tmpdir(), "ringtide-snapshot-"));
    directories.push(directory);
    return directory;
  };
}

/** `count` rows of one series, beginning with time `from`. The values equal the times unless given. */
export function rowsFrom(from: number, count: number, device = DEVICE, valueAt = (time: number) => time): DeviceBlock {
  const times = range(from, count);
  return block(device, times.map(BigInt), ["s", DataType.DOUBLE, times.map(valueAt)]);
}

/** A source of values that do not compress: all bits of their fractions are random. */
export function noise(): () => number {
  const random = new SeededRandom(SEED);
  return () => random.unit() + random.unit() / 2 ** 32;
}

export function insert(host: Host, ...blocks: readonly DeviceBlock[]): void {
  expect(host.apply({ kind: "insertBlocks", blocks }).ok).toBe(true);
}

export function scan(host: Host, device = DEVICE) {
  return scanDevice(host.engine, { device, measurements: ["s"], range: ALWAYS, descending: false, signal });
}

export async function rows(host: Host, device = DEVICE) {
  return rowsOf(await collect(scan(host, device)));
}

export function expectedRows(from: number, count: number) {
  return range(from, count).map((time) => [BigInt(time), time]);
}
