import { asRingtideError } from "@ringtide/common";
import { seeds } from "@ringtide/testkit/testing";
import { DataType, type PlainRow, plainRow, RowBuilder, SeriesType, type Value } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import type { Command } from "../src/api.ts";
import { withoutAliases } from "../src/commands/aliases.ts";
import { decodeCommand, encodeCommand } from "../src/commands/commands.ts";
import { blockOfRow } from "../src/commands/row-blocks.ts";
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

/** Validates and applies an insert, as a leader does. */
function write(host: Host, command: Command) {
  const payload = encodeCommand(undefined, command);
  try {
    for (const _ of host.engine.check(payload));
  } catch (thrown) {
    const { code, message, details } = asRingtideError(thrown);
    return { ok: false, code, message, details };
  }
  return host.append(payload);
}

it.each(seeds(2))("a batch has the outcomes, series and files of its blocks, seed %i", async (seed) => {
  const random = new SeededRandom(seed);
  const [unencoded, encoded] = [await start(), await start()];
  const accepted = new Set<boolean | undefined>();
  for (let i = 0; i < 120; i++) {
    const rows = Array.from({ length: 1 + random.below(4) }, () => randomRow(random, i >> 2));
    const batch = RowBuilder.batchOf(rows);
    const blocks = rows.map((_, row) => blockOfRow(batch, row, 2));
    const outcome = write(unencoded, { kind: "insertBatch", batch });
    expect(outcome).toEqual(write(encoded, { kind: "insertBlocks", blocks }));
    accepted.add(outcome?.ok);
  }
  expect(accepted).toEqual(new Set([true, false]));
  await unencoded.flushMemtable();
  await encoded.flushMemtable();
  expect(unencoded.engine.files().map(({ digest }) => digest)).toEqual([encoded.engine.files()[0]?.digest]);
  expect(unencoded.engine.stateDigests).toEqual(encoded.engine.stateDigests);
});

const ROW = rowOf("root.sg.d", 1n, new Map([["alias", [DataType.DOUBLE, 1.5]]]));

const BATCH = RowBuilder.batchOf([ROW]);

it("aliases in unencoded rows are resolved", async () => {
  const host = await start();
  const series = { path: "root.sg.d.s", type: DataType.DOUBLE, encoding: "", compression: "", alias: "alias" };
  host.apply({ kind: "createSeries", series: [series] });
  const { command } = decodeCommand(
    withoutAliases(encodeCommand(undefined, { kind: "insertBatch", batch: BATCH }), host.engine.schema),
  );
  expect(command).toMatchObject({ blocks: [{ measurements: ["s"], block: blockOfRow(BATCH, 0, 2).block }] });
});
