import { type Net, RingtideError } from "@ringtide/common";
import { expect, it } from "vitest";
import { scanDevice } from "../../../../test/support/device-reads.ts";
import { withServerStreams } from "../support/changed-streams.ts";
import { GROUP, writeCommand } from "../support/nodes.ts";
import { formSmall, leaveBehind, SHORT } from "../support/small-logs.ts";
import { type Start, simulate, type VirtualNodes } from "../support/virtual-nodes.ts";

const DEVICES = Array.from({ length: 8 }, (_, i) => `root.a.d${i}`);
const ROWS = 50;
const { signal } = new AbortController();

/** Nodes with the same data file, in which each device has one block. */
async function withFile(nodes: VirtualNodes, count: number, how: Start = {}) {
  const flushesLate = { memtableCloseBytes: 10_000_000, logCloseBytes: 10_000_000 };
  await formSmall(nodes, count, { ...SHORT, ...flushesLate }, how);
  for (let time = 0; time < ROWS; time++) {
    const values = [{ kind: "decimal", value: Math.sin(time) }] as const;
    const rows = DEVICES.map((device) => ({ device, time: BigInt(time), measurements: ["s"], values }));
    await writeCommand(nodes.node(1), GROUP, { kind: "insertRows", rows });
  }
  await nodes.node(1).cluster.coordinator.flush(GROUP);
  const ids = Array.from({ length: count }, (_, i) => i + 1);
  await nodes.until("all have the file", () => ids.every((id) => nodes.replica(id).storage.files().length === 1));
  const file = nodes.replica(1).storage.files()[0]?.name as string;
  return { ids, file, losses: nodes.node(1).cluster.losses };
}

/** Damages the n-th block of a node's file. */
async function damage(nodes: VirtualNodes, id: number, file: string, block: number): Promise<void> {
  const path = `groups/${GROUP}/${file}`;
  const bytes = nodes.files(id).read(path);
  const index = Number(bytes.readBigUInt64LE(Number(bytes.readBigUInt64LE(bytes.length - 48))));
  const at = 28 + Math.floor(((index - 28) * (block + 0.5)) / DEVICES.length);
  nodes.files(id).flipBit(path, at);
  await nodes.replica(id).storage.verify(signal);
}

/** The number of rows that a node has of each device. */
async function counts(nodes: VirtualNodes, id: number): Promise<readonly number[]> {
  const all: number[] = [];
  for (const device of DEVICES) {
    let rows = 0;
    const range = { from: 0n, to: 1000n };
    const { storage } = nodes.replica(id);
    for await (const batch of scanDevice(storage, { device, measurements: ["s"], range, descending: false, signal }))
      rows += batch.rows;
    all.push(rows);
  }
  return all;
}

const filesAt = (nodes: VirtualNodes, id: number) => nodes.replica(id).storage.files();
const isWhole = (nodes: VirtualNodes, id: number) => nodes.replica(id).storage.damagedFiles().length === 0;

it.each([1, 3])("continues without what %i replicas have lost, and keeps everything else", (count) =>
  simulate(async (nodes) => {
    const { ids, file, losses } = await withFile(nodes, count);
    for (const id of ids) await damage(nodes, id, file, 3);
    const shown = await losses.accept({ file, lossId: undefined, losesOthers: false });
    const device = shown.groups[0]?.losses[0]?.device;
    expect(shown.groups).toMatchObject([
      {
        ...{ group: GROUP, points: DEVICES.length * ROWS, wholePoints: (DEVICES.length - 1) * ROWS, others: 0 },
        losses: [
          { device, rows: { measurements: ["s"], from: "0", to: String(ROWS - 1), points: ROWS }, showsOlder: false },
        ],
      },
    ]);
    expect(filesAt(nodes, 1)[0]?.name).toBe(file);
    await expect(losses.accept({ file, lossId: "0", losesOthers: false })).rejects.toMatchObject({
      code: "LOSS_REFUSED",
    });
    const accepted = await losses.accept({ file, lossId: shown.lossId, losesOthers: false });
    expect(accepted).toMatchObject({ lossId: shown.lossId, groups: [{ losses: shown.groups[0]?.losses }] });
    await nodes.until("all have the new file", () =>
      ids.every((id) => filesAt(nodes, id)[0]?.name !== file && isWhole(nodes, id)),
    );
    for (const id of ids) {
      expect(filesAt(nodes, id)).toEqual(filesAt(nodes, 1));
      expect(nodes.replica(id).storage.stateDigests).toEqual(nodes.replica(1).storage.stateDigests);
      expect(await counts(nodes, id)).toEqual(DEVICES.map((one) => (one === device ? 0 : ROWS)));
    }
    await nodes.stop(1);
    await nodes.start(1);
    expect(isWhole(nodes, 1)).toBe(true);
    expect(await counts(nodes, 1)).toEqual(DEVICES.map((one) => (one === device ? 0 : ROWS)));
  }),
);

it("salvages the intact parts of each replica", () =>
  simulate(async (nodes) => {
    const { ids, file, losses } = await withFile(nodes, 3);
    for (const id of ids) {
      await damage(nodes, id, file, 2 * id);
      await damage(nodes, id, file, 0);
    }
    const shown = await losses.accept({ file, lossId: undefined, losesOthers: false });
    expect(shown.groups).toMatchObject([
      { wholePoints: (DEVICES.length - 1) * ROWS, losses: [{ rows: { points: ROWS } }] },
    ]);
    await losses.accept({ file, lossId: shown.lossId, losesOthers: false });
    for (const id of ids) {
      await nodes.until("it has the new file", () => filesAt(nodes, id)[0]?.name !== file && isWhole(nodes, id));
      expect((await counts(nodes, id)).filter((rows) => rows === ROWS)).toHaveLength(DEVICES.length - 1);
    }
  }));

it("refuses while another node may have the missing data, unless the operator accepts losing it", () =>
  simulate(async (nodes) => {
    const { file, losses } = await withFile(nodes, 3);
    const order = { file, lossId: undefined, losesOthers: false };
    await expect(losses.accept(order)).rejects.toMatchObject({
      code: "LOSS_REFUSED",
      message: expect.stringContaining("intact copy"),
    });
    await expect(losses.accept({ ...order, file: "16-1.tsfile" })).rejects.toMatchObject({ code: "DISK_NOT_FOUND" });
    await nodes.stop(3);
    for (const id of [1, 2]) await damage(nodes, id, file, 3);
    await expect(losses.accept(order)).rejects.toMatchObject({
      code: "LOSS_REFUSED",
      message: expect.stringContaining("node 3 does not answer"),
    });
    const shown = await losses.accept({ ...order, losesOthers: true });
    await losses.accept({ file, lossId: shown.lossId, losesOthers: true });
    await nodes.start(3);
    await nodes.until(
      "node 3 has the same",
      () => filesAt(nodes, 3)[0]?.name === filesAt(nodes, 1)[0]?.name && isWhole(nodes, 1) && isWhole(nodes, 3),
    );
    expect(await counts(nodes, 3)).toEqual(await counts(nodes, 1));
  }));

/** Nodes respond to each other, but every file transfer fails. */
function withoutFileParts(net: Net): Net {
  return withServerStreams(net, (connection) => ({
    async *serverStream(method, ...call) {
      if (method === "FilePart") throw new RingtideError("NET_CLOSED", "the connection broke");
      yield* connection.serverStream(method, ...call);
    },
  }));
}

it("refuses while another node's copy cannot be fetched, unless the operator accepts losing it", () =>
  simulate(async (nodes) => {
    const { ids, file, losses } = await withFile(nodes, 3, { net: withoutFileParts });
    for (const id of ids) await damage(nodes, id, file, 2 * id);
    const order = { file, lossId: undefined, losesOthers: true };
    const { lossId, groups } = await losses.accept(order);
    expect(groups).toMatchObject([{ wholePoints: (DEVICES.length - 1) * ROWS }]);
    for (const refused of [order, { ...order, lossId }])
      await expect(losses.accept({ ...refused, losesOthers: false })).rejects.toMatchObject({
        code: "LOSS_REFUSED",
        message: expect.stringMatching(/the copy of .* on node \d could not be fetched/),
      });
  }));

it("does not wait for a replica that could only get the damaged file itself", () =>
  simulate(async (nodes) => {
    await formSmall(nodes, 3, SHORT);
    const { losses } = nodes.node(1).cluster;
    await leaveBehind(nodes, 0, 20);
    const [{ name: file } = { name: "" }] = filesAt(nodes, 1);
    for (const id of [1, 2]) {
      nodes.files(id).flipBit(`groups/${GROUP}/${file}`);
      await nodes.replica(id).storage.verify(signal);
    }
    await nodes.start(3);
    await nodes.until("node 3 hears of the others", () => nodes.replica(3).raft.status().leader !== 0);
    const shown = await losses.accept({ file, lossId: undefined, losesOthers: false });
    await losses.accept({ file, lossId: shown.lossId, losesOthers: false });
    const last = () => filesAt(nodes, 1).at(-1)?.name;
    await nodes.until("node 3 has caught up", () => filesAt(nodes, 3).at(-1)?.name === last() && isWhole(nodes, 3));
  }));
