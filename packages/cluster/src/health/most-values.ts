import { counted, splitPath, tagOfNode } from "@ringtide/common";
import type { OwnSchema } from "@ringtide/engine";
import type { MostValues } from "../base/status.ts";

/** The number of devices whose paths are examined. */
const SAMPLE_DEVICES = 4096;
/** The other devices are only skipped, this many per step. */
const STEP_DEVICES = 1024;

export type SampledSchema = Pick<OwnSchema, "deviceCount" | "devicePaths" | "ofDevice">;

/** A tag or path level in one storage group. */
interface Position {
  readonly storageGroup: string;
  /** For example `the tag host` or `path level 2`. */
  readonly name: string;
  /** The number of sampled devices for each value. */
  readonly values: Map<string, number>;
}

interface Candidate extends MostValues {
  readonly estimate: number;
}

/**
 * Finds the tag or path level with the most values in a sample of a node's devices, or the device with even more
 * measurements. Returns undefined if there is no device.
 */
export function* findMostValues(
  schemas: readonly SampledSchema[],
  storageGroupOf: (device: string) => string | undefined,
): Generator<void, MostValues | undefined> {
  const stride = Math.ceil(schemas.reduce((sum, { deviceCount }) => sum + deviceCount, 0) / SAMPLE_DEVICES);
  const positions = new Map<string, Position>();
  let most: Candidate | undefined;
  let seen = 0;
  let sampled = 0;
  for (const schema of schemas)
    for (const device of schema.devicePaths()) {
      if (++seen % STEP_DEVICES === 0) yield;
      // Devices that are created meanwhile must not prolong the search.
      if (sampled === SAMPLE_DEVICES) break;
      const storageGroup = seen % stride === 0 ? storageGroupOf(device) : undefined;
      if (storageGroup === undefined) continue;
      sampled++;
      addValues(positions, storageGroup, device);
      const estimate = schema.ofDevice(device).length;
      if (estimate > (most?.estimate ?? 0)) most = widestDevice(storageGroup, device, estimate);
      yield;
    }
  for (const position of positions.values()) {
    const candidate = candidateOf(position, stride, sampled);
    if (candidate.estimate >= (most?.estimate ?? 0)) most = candidate;
    yield;
  }
  return most && { storageGroup: most.storageGroup, text: most.text };
}

function addValues(positions: Map<string, Position>, storageGroup: string, device: string): void {
  const nodes = splitPath(device);
  for (let level = splitPath(storageGroup).length; level < nodes.length; level++) {
    const node = nodes[level] as string;
    const tag = tagOfNode(node)?.[0];
    const name = tag === undefined ? `path level ${level}` : `the tag ${tag}`;
    const key = `${storageGroup} ${name}`;
    const position = positions.get(key) ?? { storageGroup, name, values: new Map<string, number>() };
    position.values.set(node, (position.values.get(node) ?? 0) + 1);
    positions.set(key, position);
  }
}

function widestDevice(storageGroup: string, device: string, estimate: number): Candidate {
  const text = `path level ${splitPath(device).length} in ${storageGroup}, the measurement, has the most values`;
  return { storageGroup, estimate, text: `${text} (${counted(estimate, "name")} in one device)` };
}

function candidateOf({ storageGroup, name, values }: Position, stride: number, sampled: number): Candidate {
  // A value that the sample has only once stands for others that it has missed.
  let estimate = 0;
  for (const devices of values.values()) estimate += devices === 1 ? stride : 1;
  const found = `${values.size.toLocaleString("en-US")} in a sample of ${counted(sampled, "device")}`;
  return { storageGroup, estimate, text: `${name} in ${storageGroup} has the most values (${found})` };
}
