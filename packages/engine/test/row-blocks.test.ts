import { asRingtideError } from "@ringtide/common";
import { seeds } from "@ringtide/testkit/testing";
import { DataType, type PlainRow, plainRow, SeriesType, type Value } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import type { DeviceBlock } from "../src/api.ts";
import { withoutAliases } from "../src/commands/aliases.ts";
import { decodeCommand, encodeCommand } from "../src/commands/commands.ts";
import { blockOfRow, unencodedBlockOf } from "../src/commands/row-blocks.ts";
import { useHosts } from "./support/fixtures.ts";
import type { Host } from "./support/host.ts";
import { SeededRandom } from "./support/random.ts";

const start = useHosts();

const CELLS: readonly (readonly [SeriesType, Value])[] = [
  [SeriesType.DOUBLE, 1.5],
  [SeriesType.INT32, 7],
  [SeriesType.DATE, 2024_02_29],
  [SeriesType.TEXT, "ä"],
  [SeriesType.STRING, "s"],
  [SeriesType.TIMESTAMP, 5n],
  [SeriesType.BOOLEAN, true],
];

function rowOf(device: string, time: bigint, cells: ReadonlyMap<string, readonly [SeriesType, Value]>): PlainRow {
  const names = { device, measurements: Array.from(cells.keys()), types: Array.from(cells.values(), ([type]) => type) };
  const values = Array.from(cells.values(), ([, value]) => value);
  return plainRow(names, time, values) as PlainRow;
}

/** Most series always have the same type. Some names are invalid. */
function randomRow(random: SeededRandom, newest: number): PlainRow {
  const columns = Array.from({ length: 1 + random.below(4) }, () => random.below(CELLS.length));
  const cells = columns.map((column) => {
    const cell = random.chance(8) ? random.pick(CELLS) : (CELLS[column] as (typeof CELLS)[number]);
    return [random.chance(1) ? "a.b" : `s${column}`, cell] as const;
  });
  const device = random.chance(2) ? "root..d" : `root.sg.d${newest + random.below(3)}`;
  return rowOf(device, BigInt(random.below(50)), new Map(cells));
}

const payloadOf = (blocks: readonly DeviceBlock[]) => encodeCommand(undefined, { kind: "insertBlocks", blocks });

/** Validates and applies an insert, as a leader does. */
function write(host: Host, blocks: readonly DeviceBlock[]) {
  const payload = payloadOf(blocks);
  try {
    for (const _ of host.engine.check(payload));
  } catch (thrown) {
    const { code, message, details } = asRingtideError(thrown);
    return { ok: false, code, message, details };
  }
  return host.append(payload);
}

it.each(seeds(2))("unencoded rows have the outcomes, series and files of their blocks, seed %i", async (seed) => {
  const random = new SeededRandom(seed);
  const [unencoded, encoded] = [await start(), await start()];
  const accepted = new Set<boolean | undefined>();
  for (let i = 0; i < 120; i++) {
    const rows = Array.from({ length: 1 + random.below(4) }, () => randomRow(random, i >> 2));
    const blocks = rows.map((row) => blockOfRow(row, 2));
    const outcome = write(unencoded, rows.map(unencodedBlockOf));
    expect(outcome).toEqual(write(encoded, blocks));
    accepted.add(outcome?.ok);
  }
  expect(accepted).toEqual(new Set([true, false]));
  await unencoded.flushMemtable();
  await encoded.flushMemtable();
  expect(unencoded.engine.files().map(({ digest }) => digest)).toEqual([encoded.engine.files()[0]?.digest]);
  expect(unencoded.engine.stateDigests).toEqual(encoded.engine.stateDigests);
});

const ROW = rowOf("root.sg.d", 1n, new Map([["alias", [DataType.DOUBLE, 1.5]]]));

it("an insert of unencoded rows has a kind of its own, unless it also has a real block", () => {
  const blocks = [unencodedBlockOf(ROW), blockOfRow(ROW, 2)];
  expect(payloadOf(blocks.slice(0, 1))[2]).toBe(23);
  expect(payloadOf(blocks)).toEqual(payloadOf([blockOfRow(ROW, 2), blockOfRow(ROW, 2)]));
});

it("aliases in unencoded rows are resolved", async () => {
  const host = await start();
  const series = { path: "root.sg.d.s", type: DataType.DOUBLE, encoding: "", compression: "", alias: "alias" };
  host.apply({ kind: "createSeries", series: [series] });
  const { command } = decodeCommand(withoutAliases(payloadOf([unencodedBlockOf(ROW)]), host.engine.schema));
  expect(command).toMatchObject({ blocks: [{ measurements: ["s"], block: blockOfRow(ROW, 2).block }] });
});
