import { PathPattern } from "@ringtide/common";
import { DataType } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import type { Command, SeriesDefinition } from "../src/api.ts";
import { withoutAliases } from "../src/commands/aliases.ts";
import { encodeCommand } from "../src/commands/commands.ts";
import { Schema } from "../src/schema/schema.ts";
import { encodeDevice } from "../src/store/records.ts";
import { block, range } from "./support/blocks.ts";
import { DEVICE, rows, useHosts } from "./support/fixtures.ts";
import { SLOT_STRATEGY } from "./support/host.ts";

const start = useHosts();
const PLAIN = { type: DataType.DOUBLE, encoding: "", compression: "" };
const PATH = `${DEVICE}.s`;

function create(extras: Partial<SeriesDefinition> = {}): Command {
  return { kind: "createSeries", series: [{ path: PATH, ...PLAIN, ...extras }] };
}

function upsert(key: string, value: string): Command {
  return { kind: "alterSeries", path: PATH, alteration: { kind: "upsert", tags: new Map([[key, value]]) } };
}

it("writes a device without properties as the released versions do", () => {
  const series = { id: 1, device: "root.a", measurement: "s", type: DataType.INT32, encoding: "E", compression: "C" };
  const bytes = encodeDevice({ id: 1, path: "root.a", series: [{ ...series, tags: new Map() }], isAligned: false });
  expect(Buffer.from(bytes).toString("hex")).toBe(
    ["01", "06000000726f6f742e61", "01000000", "0100000000000000", "0100000073", "01", "0100000045", "0100000043"].join(
      "",
    ),
  );
  expect(encodeCommand(undefined, create({ isAligned: false, tags: new Map() }))).toEqual(
    encodeCommand(undefined, create()),
  );
});

it("accepts 64 KiB of tags and attributes for a series, and changes nothing for one byte more", async () => {
  const host = await start();
  const half = (key: string) => new Map([[key, `${"ä".repeat(16_383)}x`]]);
  const full = { tags: half("a"), attributes: half("b") };
  expect(() => host.apply(create({ ...full, settings: new Map([["c", ""]]) }))).toThrow("65537 bytes");
  expect(host.apply(create(full)).ok).toBe(true);
  expect(host.apply(upsert("c", ""))).toMatchObject({ code: "PROPERTY_INVALID" });
  await host.flushMemtable();
  await host.restart();
  expect(host.engine.schema.find(DEVICE, "s")).toMatchObject(full);
});

it("never resolves an alias in a log entry", async () => {
  const host = await start();
  host.apply(create({ alias: "open" }));
  const insert: Command = { kind: "insertBlocks", blocks: [block(DEVICE, [1n], ["open", DataType.DOUBLE, [5]])] };
  expect(host.apply(insert)).toMatchObject({ code: "SERIES_EXISTS" });
  expect(await rows(host)).toEqual([]);

  const payload = encodeCommand(undefined, insert);
  expect(host.append(withoutAliases(payload, host.engine.schema))).toEqual({ ok: true, affected: 1 });
  expect(await rows(host)).toEqual([[1n, 5]]);
});

it("detects replicas whose tags differ with both digests", async () => {
  const hosts = [await start(), await start()];
  for (const [i, host] of hosts.entries()) {
    host.apply(create());
    await host.flushMemtable();
    host.apply(upsert("hall", String(i)));
    host.append("compare");
    await host.engine.settled();
    await expect.poll(() => host.engine.contentDigests.at(-1)?.content).toBeDefined();
  }
  expect(new Set(hosts.map(({ engine }) => engine.stateDigests.at(-1)?.digest)).size).toBe(2);
  expect(new Set(hosts.map(({ engine }) => engine.contentDigests.at(-1)?.content?.schema)).size).toBe(2);
});

it("shares equal tags, and finds them also when most series have them", () => {
  const schema = new Schema(SLOT_STRATEGY);
  const made = range(0, 60_000).map((i) => {
    const pairs = [
      ["kind", i === 7 ? "rare" : "usual"],
      ["__proto__", "x"],
    ] as const;
    const tags = new Map(i % 2 === 0 ? pairs : pairs.toReversed());
    const device = schema.add({ ...PLAIN, device: `root.a.d${i % 100}`, measurement: `s${i}`, tags });
    return device.seriesAt(device.seriesCount - 1);
  });
  expect(new Set(made.map(({ tags }) => tags)).size).toBe(2);
  const found = (value: string) =>
    Array.from(schema.matchTag(new PathPattern("root.a.d7"), { prefix: true }, { key: "kind", value, isPart: false }));
  expect([found("usual").length, found("rare")]).toEqual([599, [made[7]]]);
});
