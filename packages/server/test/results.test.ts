import { decodeMessage, ExecuteResponse } from "@ringtide/proto";
import { type ColumnBatch, columnFromValues, DataType, ERA_SPAN, openBlock, valuesIn } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { sendRows } from "../src/endpoints/results.ts";

function batchOf(devices: readonly string[], offsets: readonly number[], base = 0n, width = 1): ColumnBatch {
  const values = columnFromValues(DataType.DOUBLE, offsets);
  return {
    rows: devices.length,
    times: { base, offsets: Float64Array.from(offsets) },
    columns: [columnFromValues(DataType.TEXT, devices), ...Array.from({ length: width }, () => values)],
  };
}

/** Returns the columns of the runs and of the block in each message with rows. */
async function sent(batch: ColumnBatch, takesDeviceRuns: boolean) {
  const columns = batch.columns.map(({ type }, at) => ({ name: at === 0 ? "Device" : `s${at}`, type }));
  const batches = (async function* () {
    yield batch;
  })();
  const rows = { columns, hasTime: true, descending: false, timesOrdered: true, operation: "QUERY", batches } as const;
  const request = { encoderVersion: 2, lastNamesDigest: "", takesDeviceRuns, takesLastPoints: false };
  const valuesOf = (block: Uint8Array) => (block.length === 0 ? [] : openBlock(block).batch().columns.map(valuesIn));
  const messages = [];
  for await (const bytes of sendRows({ kind: "rows", rows, served: () => "" }, request, () => {})) {
    const { batch: block, deviceRuns } = decodeMessage(ExecuteResponse, bytes, "result");
    if (block !== null) messages.push({ runs: valuesOf(deviceRuns), columns: valuesOf(block) });
  }
  return messages;
}

it("names each device once, also if names differ in one byte or in length only", async () => {
  const names = ["root.a.d1", "root.a.d2", "soot.a.d2", "root.a.d", "root.a.dd", "root.a.ü"];
  const devices = names.flatMap((name) => [name, name]);
  const offsets = devices.map((_, row) => row);
  expect(await sent(batchOf(devices, offsets), true)).toEqual([
    { runs: [names, names.map(() => 2)], columns: [offsets] },
  ]);
});

it("sends the Device column to earlier clients, and if the runs would be short", async () => {
  const [same, sorted] = [
    ["a", "a", "a"],
    ["a", "b", "a"],
  ];
  expect(await sent(batchOf(same, [1, 2, 3]), false)).toEqual([{ runs: [], columns: [same, [1, 2, 3]] }]);
  expect(await sent(batchOf(sorted, [1, 2, 3]), true)).toEqual([{ runs: [], columns: [sorted, [1, 2, 3]] }]);
});

it("sends the runs with the first block of rows that span several", async () => {
  const messages = await sent(batchOf(["a", "a"], [1, 2], 0n, 4097), true);
  expect(messages.map(({ runs, columns }) => [runs, columns.length])).toEqual([
    [[["a"], [2]], 4096],
    [[], 1],
  ]);
});

it.each([0n, -ERA_SPAN, -(2n ** 63n), 2n ** 63n - ERA_SPAN])("sends unordered times exactly, from %s", async (base) => {
  const offsets = [2 ** 52 - 1, 2 ** 32, 2 ** 32 - 1, 2 ** 31, 0];
  const [message] = await sent(batchOf(["a", "a", "a", "a", "a"], offsets, base), true);
  expect(message?.columns[0]).toEqual(offsets.map((offset) => base + BigInt(offset)));
});
