import { rawTabletFromArrays, type TabletColumn, type Times, tabletFromArrays } from "@ringtide/client";
import { type ErrorCode, hasCode } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import { decodeMessage, encodeMessage, type Init, RawTablet } from "@ringtide/proto";
import fc from "fast-check";
import { expect, it } from "vitest";
import { encodeRaw } from "../src/endpoints/insert-stream.ts";

const DEVICE = "root.sg.d";

/** The request as the node decodes it: all fields are views of one message. */
function received(message: Init<RawTablet>): RawTablet {
  return decodeMessage(RawTablet, encodeMessage(RawTablet, message), "tablet");
}

function column(rows: number): fc.Arbitrary<Omit<TabletColumn, "name">> {
  const of = <T>(type: TabletColumn["type"], value: fc.Arbitrary<T>) =>
    fc
      .array(fc.option(value, { nil: null, freq: 4 }), { minLength: rows, maxLength: rows })
      .map((values) => ({ type, values }) as Omit<TabletColumn, "name">);
  return fc.oneof(
    of("BOOLEAN", fc.boolean()),
    of("INT32", fc.integer()),
    of("INT64", fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n)),
    of("FLOAT", fc.float({ noNaN: true })),
    of("DOUBLE", fc.double()),
    of("TEXT", fc.string({ unit: "binary" })),
  );
}

const rows = fc.integer({ min: 1, max: 40 }).chain((count) =>
  fc.record({
    times: fc.oneof(
      fc.array(fc.integer({ min: -50, max: 50 }), { minLength: count, maxLength: count }),
      fc.array(fc.maxSafeInteger(), { minLength: count, maxLength: count }),
      fc.array(fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n), { minLength: count, maxLength: count }),
    ) as fc.Arbitrary<Times>,
    columns: fc.array(column(count), { minLength: 1, maxLength: 4 }),
  }),
);

it("the node encodes raw rows to the same blocks as the client library", async () => {
  await fc.assert(
    fc.asyncProperty(rows, async ({ times, columns }) => {
      const input = { device: DEVICE, times, columns: columns.map((one, i) => ({ ...one, name: `s${i}` })) };
      const blocks = await encodeRaw([received(rawTabletFromArrays(input).message)], systemClock, 2);
      const { measurements, blocks: expected } = tabletFromArrays(input);
      expect(blocks).toEqual(expected.map((block) => ({ device: DEVICE, measurements, block })));
    }),
  );
});

it("raw rows of the wrong shape are refused", async () => {
  const times = new Uint8Array(16);
  const values = new Uint8Array(16);
  const good = { name: "s", type: "DOUBLE", values };
  const cases: [ErrorCode, Init<RawTablet>][] = [
    ["PATH_INVALID", { device: "home", times, columns: [good] }],
    ["PATH_INVALID", { device: DEVICE, times, columns: [{ ...good, name: "a.b" }] }],
    ["TABLET_SHAPE", { device: DEVICE, times: values.subarray(1), columns: [good] }],
    ["TABLET_SHAPE", { device: DEVICE, columns: [good] }],
    ["TABLET_SHAPE", { device: DEVICE, times, columns: [] }],
    ["TABLET_SHAPE", { device: DEVICE, times, columns: [{ ...good, values: values.subarray(1) }] }],
    ["TABLET_SHAPE", { device: DEVICE, times, columns: [{ ...good, present: values }] }],
    ["TABLET_SHAPE", { device: DEVICE, times, columns: [{ name: "s", type: "TEXT", texts: [values] }] }],
    ["TYPE_MISMATCH", { device: DEVICE, times, columns: [{ ...good, type: "COMPLEX" }] }],
    [
      "VALUE_OUT_OF_RANGE",
      { device: DEVICE, times, columns: [{ ...good, type: "BOOLEAN", values: Uint8Array.of(1, 2) }] },
    ],
  ];
  for (const [code, message] of cases)
    await expect(encodeRaw([received(message)], systemClock, 2), JSON.stringify(message)).rejects.toSatisfy((error) =>
      hasCode(error, code),
    );
});
