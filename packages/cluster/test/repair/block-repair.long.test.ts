import type { Net } from "@ringtide/common";
import { expect, it } from "vitest";
import { withServerStreams } from "../support/changed-streams.ts";
import { GROUP } from "../support/nodes.ts";
import { formSmall, range, SHORT, timesAt, writeLarge } from "../support/small-logs.ts";
import { simulate, type VirtualNodes } from "../support/virtual-nodes.ts";

const BLOCK_BYTES = 128 * 1024;
const ROWS = 100;

/** Three nodes with the same data file of 16 blocks. */
async function withFile(nodes: VirtualNodes) {
  const flushesLate = { memtableCloseBytes: 10_000_000, logCloseBytes: 10_000_000 };
  await formSmall(nodes, 3, { ...SHORT, ...flushesLate });
  for (let time = 0; time < ROWS; time++) await writeLarge(nodes.node(1), time);
  await nodes.node(1).cluster.coordinator.flush(GROUP);
  await nodes.until("all have the file", () => [1, 2, 3].every((id) => nodes.replica(id).storage.files().length === 1));
  const name = nodes.replica(1).storage.files()[0]?.name as string;
  const path = `groups/${GROUP}/${name}`;
  const sound = nodes.files(1).read(path);
  const damageBlock = (id: number, block: number) => nodes.files(id).flipBit(path, block * BLOCK_BYTES + 50);
  const isSound = (id: number) => nodes.files(id).read(path).equals(sound);
  return { path, sizeBytes: sound.length, damageBlock, isSound };
}

const isWhole = (nodes: VirtualNodes, id: number) => nodes.replica(id).storage.damagedFiles().length === 0;

/** Counts the response bytes that the node receives. */
function counting(received: Map<string, number>): (net: Net) => Net {
  return (net) =>
    withServerStreams(net, (connection) => ({
      async *serverStream(method, ...call) {
        for await (const message of connection.serverStream(method, ...call)) {
          received.set(method, (received.get(method) ?? 0) + message.length);
          yield message;
        }
      },
    }));
}

it("fetches only the damaged blocks, and hardly any other byte", () =>
  simulate(async (nodes) => {
    const { damageBlock, isSound } = await withFile(nodes);
    await nodes.stop(3);
    damageBlock(3, 3);
    damageBlock(3, 7);
    const received = new Map<string, number>();
    await nodes.start(3, { net: counting(received) });
    await nodes.replica(3).storage.verify(new AbortController().signal);
    await nodes.until("the file is intact", () => isWhole(nodes, 3));
    expect(isSound(3)).toBe(true);
    expect(received.get("FilePart")).toBe(2 * BLOCK_BYTES);
    expect(received.get("BlockDigests")).toBeLessThan(0.1 * BLOCK_BYTES);
    expect(await timesAt(nodes.node(3))).toEqual(range(ROWS));
  }));

it("repairs a file that is damaged at a different offset on each replica", () =>
  simulate(async (nodes) => {
    const { path, damageBlock, isSound } = await withFile(nodes);
    damageBlock(1, 2);
    damageBlock(2, 5);
    nodes.files(3).truncate(path, 10 * BLOCK_BYTES);
    const { signal } = new AbortController();
    await Promise.all([1, 2, 3].map((id) => nodes.replica(id).storage.verify(signal)));
    await nodes.until("all are intact", () => [1, 2, 3].every((id) => isWhole(nodes, id)));
    for (const id of [1, 2, 3]) {
      expect(isSound(id)).toBe(true);
      expect(await timesAt(nodes.node(id))).toEqual(range(ROWS));
    }
  }));
