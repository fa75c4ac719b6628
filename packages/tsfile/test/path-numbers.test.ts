import { ByteReader, ByteWriter } from "@ringtide/common";
import fc from "fast-check";
import { expect, it } from "vitest";
import { layoutOf, PathReceiver, PathSender, RowBatchReader, RowBatchWriter, RowBuilder } from "../src/index.ts";
import { MAX_NUMBERED_BYTES } from "../src/row-batch/path-numbers.ts";
import type { RowLayout } from "../src/row-layout.ts";
import { DataType } from "../src/types.ts";

const LAYOUT = layoutOf(["s"], [DataType.DOUBLE]) as RowLayout;

const fleet = (from: number, count: number): string[] => Array.from({ length: count }, (_, i) => `root.d${from + i}`);

function messageOf(sender: PathSender, devices: readonly string[], maxBytes: number) {
  const builder = new RowBuilder();
  for (const device of devices) builder.addRow(device, LAYOUT, 1n, [1]);
  const batch = builder.finish();
  const numbers = sender.numbersOf(batch, maxBytes);
  const writer = new ByteWriter();
  new RowBatchWriter(writer).write(batch.withDevices(numbers));
  const reader = new RowBatchReader(new ByteReader(writer.view(), "rows"));
  return { reader, update: sender.takeUpdate(), numbered: numbers.filter((name) => typeof name === "number").length };
}

it("rows keep their paths under any limit, also if they are read after later updates", () => {
  const devices = fc.array(fc.constantFrom(...fleet(0, 20), "root.ä"), { minLength: 1, maxLength: 30, size: "max" });
  fc.assert(
    fc.property(fc.array(fc.tuple(devices, fc.nat(500)), { maxLength: 30, size: "max" }), (messages) => {
      const sender = new PathSender();
      const receiver = new PathReceiver();
      const received = messages.map(([paths, maxBytes]) => {
        const { reader, update } = messageOf(sender, paths, maxBytes);
        return { reader, numbered: receiver.receive(update) };
      });
      const read = received.map(({ reader, numbered }) => reader.readReceived(numbered).devices);
      expect(read).toEqual(messages.map(([paths]) => paths));
    }),
  );
});

it("sends a path once", () => {
  const sender = new PathSender();
  expect(messageOf(sender, ["root.a", "root.b", "root.a"], 1000).update.paths).toEqual(["root.a", "root.b"]);
  expect(messageOf(sender, ["root.b", "root.c"], 1000)).toMatchObject({ numbered: 2, update: { paths: ["root.c"] } });
});

it("numbers a part of a fleet that is too large, and in the end a fleet that replaces it", () => {
  const sender = new PathSender();
  const cycles = (paths: readonly string[]) => Array.from({ length: 20 }, () => messageOf(sender, paths, 9000));
  const large = cycles(fleet(1000, 200));
  expect(new Set(large.map(({ numbered }) => numbered))).toEqual(new Set([100]));
  expect(large.filter(({ update }) => update.paths.length > 0)).toHaveLength(3);
  expect(cycles(fleet(2000, 100)).at(-1)).toMatchObject({ numbered: 100, update: { paths: [] } });
});

it("refuses numbers of another channel, a lost update, and too many paths", () => {
  const sender = new PathSender();
  const [first, , third] = ["root.a", "root.b", "root.c"].map((path) => messageOf(sender, [path], 1000));
  if (first === undefined || third === undefined) throw new Error("three messages were made");
  const receiver = new PathReceiver();
  expect(() => receiver.receive(third.update)).toThrow("update 2 of paths arrived instead of 0");
  const numbered = receiver.receive(first.update);
  expect(() => receiver.receive(third.update)).toThrow("update 2 of paths arrived instead of 1");
  expect(() => third.reader.readReceived(numbered)).toThrow("no path has number 2");
  const paths = new Array<string>(MAX_NUMBERED_BYTES / 2 ** 16).fill("x".repeat(2 ** 16));
  expect(() => receiver.receive({ sequence: 1, paths })).toThrow("the numbered paths take more than");
  const unlimited = new PathSender();
  unlimited.numbersOf({ devices: paths.map((path, i) => `${i}${path}`), known: [] }, Number.POSITIVE_INFINITY);
  expect(new PathReceiver().receive(unlimited.takeUpdate()).length).toBeGreaterThan(1000);
});
