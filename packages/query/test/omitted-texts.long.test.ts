import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { checksSpeed } from "@ringtide/testkit/testing";
import { type Column, DataType, valueAt } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { clusterOf, devicesOfGroup, openEngines, write } from "./fleet-support.ts";
import { eagerThreads } from "./support/test-cluster.ts";

const { DOUBLE, TEXT } = DataType;

setFlagsFromString("--expose-gc");
const collectGarbage = runInNewContext("gc") as () => void;

/** Includes the strings that lie outside of the heap. */
function liveBytes(): number {
  // The second collection waits until the first has freed its buffers.
  collectGarbage();
  collectGarbage();
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}

it("SELECT LAST sends long texts before it holds them all", async () => {
  const engines = await openEngines();
  const devices = devicesOfGroup(100);
  const textOf = (device: string): string => device.padEnd(600_000, "x");
  for (const device of devices) write(engines, device, 5n, ["n", DOUBLE, [1]], ["t", TEXT, [textOf(device)]]);
  await engines.flush();
  const beforeBytes = liveBytes();
  const result = await clusterOf(engines).query("SELECT LAST * FROM root.g.*");
  let bufferedBytes: number | undefined;
  let rows = 0;
  for await (const batch of result.batches) {
    bufferedBytes ??= liveBytes() - beforeBytes;
    for (let row = 0; row < batch.rows; row++, rows++) {
      const device = devices[rows >> 1] as string;
      const [path, value] = [0, 1].map((column) => valueAt(batch.columns[column] as Column, row));
      expect([path, value]).toEqual(rows % 2 === 0 ? [`${device}.n`, "1.0"] : [`${device}.t`, textOf(device)]);
    }
  }
  expect(rows).toBe(2 * devices.length);
  if (checksSpeed) expect(bufferedBytes).toBeLessThan((devices.length * textOf("").length) / 2);
});

it.each([
  ["the event loop", undefined],
  ["threads", 200_000],
])("aggregates on %s find the long texts that statistics omit", async (_, taskValues) => {
  const engines = await openEngines();
  const textAt = (time: number): string => `${time}`.padEnd(300_000, "x");
  for (let time = 0; time < 24; time += 2)
    write(engines, "root.g.d", BigInt(time), ["t", TEXT, [textAt(time), textAt(time + 1)]]);
  await engines.flush();
  const cluster = clusterOf(engines, { threads: taskValues === undefined ? undefined : eagerThreads(taskValues) });
  const select = "SELECT first_value(t), last_value(t), count(t) FROM root.g.d";
  const valuesOf = async (sql: string) => (await cluster.rows(sql)).rows.map(({ values }) => values);
  expect(await valuesOf(select)).toEqual([[textAt(0), textAt(23), 24n]]);
  expect(await valuesOf(`${select} GROUP BY ([0, 24), 8ms)`)).toEqual(
    [0, 8, 16].map((time) => [textAt(time), textAt(time + 7), 8n]),
  );
  expect(await valuesOf(`${select} GROUP BY ([0, 24), 6ms, 9ms)`)).toEqual(
    [0, 9, 18].map((time) => [textAt(time), textAt(time + 5), 6n]),
  );
});
