import { META_GROUP, utf8Text } from "@ringtide/common";
import { DiskImage } from "../../ports/disk/disk-image.ts";
import { GENERATION_INTERVAL_MS, type SimNode } from "../sim-node.ts";
import { type Scene, type StartFault, spareNode, upNodes } from "./fault.ts";

/** A node may write its generation one timer period (`tick_ms`) late. */
const SLACK_MS = 1500;
const LOOK_MS = 200;

/** Reads the generations recorded on a running node's disk: its own and those of its peers. */
function generationsOn({ machine }: SimNode): {
  readonly node: string;
  readonly age: number;
  readonly heard: Readonly<Record<string, number>>;
} {
  return JSON.parse(utf8Text(machine.disk.content("/data/ages.json")));
}

/** The generation of a disk copy, and when it was taken. */
interface Copied {
  readonly age: number;
  readonly atMs: number;
  /** When the node's current process was first seen to take part in the cluster. */
  servesSinceMs: number;
}

/**
 * Returns the node's process if it knows a leader. A node that was cut off since its start has met no member yet, and
 * must not increase its generation.
 */
function takingPart({ node }: SimNode): SimNode["node"] {
  return node?.cluster.replica(META_GROUP)?.raft.status().leader ? node : undefined;
}

/**
 * True if the copy must be detected as stale, because the node has run for a full generation interval since. If its
 * generation has increased as it should, all peers must have seen that, because only they can detect the copy.
 */
function isOutdated(
  { cluster, troubles }: Scene,
  node: SimNode,
  { age: generation, atMs, servesSinceMs }: Copied,
): boolean {
  const ranMs = cluster.world.nowMs - Math.max(atMs, servesSinceMs);
  if (troubles.hadBadDisk(node, atMs) || ranMs < GENERATION_INTERVAL_MS + SLACK_MS) return false;
  if (cluster.nodes.some(({ state }) => state !== "runs")) return false;
  const now = generationsOn(node);
  return (
    now.age === generation ||
    cluster.nodes.every((other) => other === node || (generationsOn(other).heard[now.node] ?? 0) > generation)
  );
}

/**
 * Copies the disk of a running node and restores the copy later, with or without a restart in between. The node must
 * not participate with the stale copy. Afterward it gets its newest disk back.
 */
export const olderCopy: StartFault = (scene) => {
  const { cluster, random, say, olderCopies, damaged } = scene;
  const { owner } = cluster.world.network;
  const node = olderCopies.size === 0 && damaged.size === 0 ? spareNode(scene) : undefined;
  const self = node?.node?.cluster.self;
  if (node === undefined || self === undefined) return undefined;
  const { disk } = node.machine;
  const copy = new DiskImage(disk);
  const { nowMs } = cluster.world;
  const copied: Copied = { age: generationsOn(node).age, atMs: nowMs, servesSinceMs: nowMs };
  let running = takingPart(node);
  let newest: DiskImage | undefined;
  let isOver = false;
  say(`the disk of ${node.name} is copied`);
  const look = () => {
    if (isOver) return;
    if (running === undefined || running !== node.node) {
      copied.servesSinceMs = cluster.world.nowMs;
      running = takingPart(node);
    }
    const isFree = damaged.size === 0 && olderCopies.size === 0 && upNodes(scene).includes(node);
    if (!isFree || running?.cluster.self !== self || !isOutdated(scene, node, copied)) {
      owner.after(LOOK_MS, "older copy", look);
      return;
    }
    say(`${node.name} gets the older copy of its disk`);
    node.kill();
    newest = new DiskImage(disk);
    copy.putBack(disk);
    olderCopies.add(node);
    node.start();
  };
  owner.after(random.between(GENERATION_INTERVAL_MS, 8000), "older copy", look);
  const end = () => {
    isOver = true;
    if (newest === undefined) return;
    if (node.state !== "failed" && node.state !== "off") node.kill();
    newest.putBack(disk);
    olderCopies.delete(node);
    say(`${node.name} has its newest disk back`);
    node.start();
  };
  return { forMs: random.between(11_000, 18_000), end };
};
