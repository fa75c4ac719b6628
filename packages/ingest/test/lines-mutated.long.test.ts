import { isDeepStrictEqual } from "node:util";
import { ByteReader, ByteWriter, splitSeries, utf8Bytes } from "@ringtide/common";
import { amount, SEED, SeededRandom } from "@ringtide/testkit/testing";
import {
  checkBlock,
  encodeBlock,
  NEWEST_ENCODER_VERSION,
  RowBatchReader,
  RowBatchWriter,
  RowBuilder,
  tabletBatches,
} from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { NameCache } from "../src/lines/name-cache.ts";
import { DeviceValues } from "../src/rows/device-values.ts";
import type { ParsedRows } from "../src/rows/parsed-rows.ts";
import { parsed } from "./parsed.ts";

const BODIES = [
  "cpu,host=a,cpu=0 idle=98.19819819819821,n=3i 1700000000123456789\ncpu,host=a,cpu=0 idle=1,n=4i 2\n",
  'log\\ x,p=a\\,b s="l1\nl2 \\"q\\" \\\\",ok=true -5\r\n# c\nm u=18446744073709551615u,time=1,e=1e-7',
  '\uFEFF🌡,é=ü "f"="",f=F\nm v=1i 1\nm v=1.5 1\nm v="x" 9223372036854775806',
].map(utf8Bytes);
const SPECIAL = utf8Bytes('\n\r\t ,="\\#-.e0iu9\0%:');

function mutated(random: SeededRandom): Uint8Array {
  const bytes = Array.from(random.pick(BODIES));
  for (let edits = 1 + random.below(5); edits > 0; edits--) {
    const at = random.below(bytes.length + 1);
    const byte = random.chance(0.8) ? (SPECIAL[random.below(SPECIAL.length)] as number) : random.below(256);
    if (random.chance(0.7)) bytes.splice(at, random.below(2), byte);
    else if (random.chance(0.5)) bytes.splice(at, random.below(20));
    else bytes.splice(random.below(bytes.length), 0, ...bytes.slice(at, at + random.below(30)));
  }
  return Uint8Array.from(bytes);
}

/** Throws unless a leader would accept the names and the encoded rows. */
function encode(batch: ParsedRows): void {
  for (const [device, rows] of Map.groupBy(batch.devices.keys(), (row) => batch.devices[row] as string)) {
    const values = new DeviceValues(batch, device);
    for (const row of rows) values.add(row);
    for (const name of values.measurements) expect(splitSeries(`${device}.${name}`).device).toBe(device);
    values.settle({ typeOf: () => undefined, isTrusted: false });
    if (!values.needsTablets) {
      const builder = new RowBuilder();
      values.addTo(builder);
      for (const sent of [batch.finish(rows), builder.finish()].filter((one) => one.rows > 0)) {
        const writer = new ByteWriter();
        new RowBatchWriter(writer).write(sent);
        expect(new RowBatchReader(new ByteReader(writer.view(), "rows")).readReceived().devices).toEqual(sent.devices);
      }
    }
    for (const { times, columns } of values.asTablets())
      for (const tablet of tabletBatches(times, columns)) checkBlock(encodeBlock(tablet, NEWEST_ENCODER_VERSION));
  }
}

it(`parses mutated bodies the same way in any chunks and with any cache (seed ${SEED})`, () => {
  const random = new SeededRandom(SEED);
  const cache = new NameCache(100_000);
  const seen = { points: 0, refusals: 0 };
  const bodies = amount(10_000, 1_000_000);
  for (let i = 0; i < bodies; i++) {
    const body = mutated(random);
    const { batch, points, refusals } = parsed(body, { cache });
    seen.points += points.length;
    seen.refusals += refusals.length;
    if (i % 4 === 0) {
      const other = parsed(body, { chunkBytes: 1 + random.below(40) });
      if (!isDeepStrictEqual([other.points, other.refusals], [points, refusals]))
        expect([other.points, other.refusals], JSON.stringify(Buffer.from(body).toString())).toEqual([
          points,
          refusals,
        ]);
    }
    if (i % 16 === 0) encode(batch);
  }
  expect(seen.points).toBeGreaterThan(bodies);
  expect(seen.refusals).toBeGreaterThan(bodies / 2);
});
