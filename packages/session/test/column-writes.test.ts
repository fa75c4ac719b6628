import { type RequestId, RingtideError } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import type { DeviceBlock } from "@ringtide/engine";
import { DataType, NEWEST_ENCODER_VERSION } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { type SentRows, writeColumns } from "../src/column-writes.ts";

const ROWS: SentRows = {
  device: "root.g.d",
  measurements: ["a", "b"],
  times: BigInt64Array.of(1n, 2n),
  columns: [
    { type: DataType.INT32, values: Int32Array.of(1, 2), present: undefined },
    { type: DataType.INT32, values: Int32Array.of(3, 4), present: undefined },
  ],
  parts: [0, 3],
};

/** Writes to a cluster where `root.g.d.b` has another type. */
async function write(want: string, castsNumbers: boolean) {
  const written: (readonly [request: RequestId, blocks: readonly DeviceBlock[]])[] = [];
  let requests = 0;
  const outcome = await writeColumns([ROWS], {
    clock: systemClock,
    encoderVersion: NEWEST_ENCODER_VERSION,
    castsNumbers,
    write: async (what, request) => {
      written.push([request, what.kind === "blocks" ? what.blocks : []]);
      if (written.length > 1) return { affected: 2, redirect: undefined };
      const details = { path: "root.g.d.b", have: "INT32", want };
      throw new RingtideError("TYPE_MISMATCH", `root.g.d.b is ${want}`, { details });
    },
    nextRequest: () => ({ session: 1, sequence: ++requests, acknowledged: 0, retry: false }),
  });
  const sent = written.map(([{ sequence }, blocks]) => [sequence, blocks.map(({ measurements }) => measurements)]);
  return { outcome, sent };
}

it("a column that its series rejects is omitted, and reported with the parts that contain it", async () => {
  const { outcome, sent } = await write("BOOLEAN", true);
  expect(sent).toEqual([
    [1, [["a", "b"]]],
    [1, [["a"]]],
  ]);
  expect(outcome.result?.affected).toBe(2);
  expect(outcome.refused).toEqual([expect.objectContaining({ path: "root.g.d.b", parts: new Set([0, 3]) })]);
});

it("numbers are widened only if the client's release does so", async () => {
  const wider = await write("DOUBLE", true);
  expect(wider.sent[1]).toEqual([1, [["a", "b"]]]);
  expect(wider.outcome.refused).toEqual([]);
  const strict = await write("DOUBLE", false);
  expect(strict.sent[1]).toEqual([1, [["a"]]]);
  expect(strict.outcome.refused).toHaveLength(1);
});
