import type { TabletInput } from "@ringtide/client";
import { SEED, SeededRandom } from "@ringtide/testkit/testing";

const DEVICES = 6;
/** More than one block. */
const ROWS = 1100;

/** Quiet and signaling NaNs with payloads and both signs, infinities, zeros, subnormals, and the largest number. */
const DOUBLE_BITS = [
  ...[0x7ff8_0000_0000_0000n, 0xfff8_0000_0000_0000n, 0x7ff8_0000_dead_beefn, 0x7ff0_0000_0000_0001n],
  ...[0x7ff0_0000_0000_0000n, 0xfff0_0000_0000_0000n, 0n, 0x8000_0000_0000_0000n],
  ...[1n, 0x800f_ffff_ffff_ffffn, 0x7fef_ffff_ffff_ffffn],
];
const FLOAT_BITS = [
  ...[0x7fc0_0000, 0xffc0_0000, 0x7fc0_beef, 0x7f80_0001],
  ...[0x7f80_0000, 0xff80_0000, 0, 0x8000_0000],
  ...[1, 0x807f_ffff, 0x7f7f_ffff],
];
const INT32S = [-(2 ** 31), 2 ** 31 - 1, -1, 0];
const INT64S = [-(2n ** 63n), 2n ** 63n - 1n, 2n ** 53n + 1n, -1n, 0n];
/** With both spellings of é, and letters whose case or order depends on the locale. */
const TEXTS = ["", "\u00e9", "e\u0301", "İı", "ß", "水温", "🌊", "\ufffd", "a\r\nb"];

/**
 * Returns tablets with values that processors may treat differently. The rows of a round overlap those of the previous
 * one. Numbers are built from their bits, because a JavaScript number need not keep the payload of a NaN.
 */
export function awkwardTablets(parent: string, round: number): TabletInput[] {
  const random = new SeededRandom(SEED + round);
  const column = <T>(make: (row: number) => T): T[] => Array.from({ length: ROWS }, (_, row) => make(row));
  const doubles = (bits: readonly bigint[]) => new Float64Array(BigUint64Array.from(bits).buffer);
  return Array.from({ length: DEVICES }, (_, device) => ({
    device: `${parent}.d${device}`,
    times: column((row) => round * (ROWS >> 1) + row),
    columns: [
      { name: "special", type: "DOUBLE", values: doubles(column(() => random.pick(DOUBLE_BITS))) },
      // The sum in this column's statistics is a NaN that the processor creates.
      { name: "infinite", type: "DOUBLE", values: column((row) => (row % 2 === 0 ? 1 : -1) / 0) },
      { name: "any", type: "DOUBLE", values: column(() => random.between(-1000, 1000)) },
      { name: "cents", type: "DOUBLE", values: column(() => random.below(100_000) / 100) },
      {
        name: "single",
        type: "FLOAT",
        values: new Float32Array(Uint32Array.from(column(() => random.pick(FLOAT_BITS))).buffer),
      },
      { name: "small", type: "INT32", values: column(() => random.pick(INT32S)) },
      { name: "large", type: "INT64", values: column(() => random.pick(INT64S)) },
      { name: "label", type: "TEXT", values: column(() => (random.chance(0.1) ? null : random.pick(TEXTS))) },
    ],
  }));
}
