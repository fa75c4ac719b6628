import { cpSync, globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { createDisk } from "@ringtide/common/node";
import { expect, it, onTestFinished } from "vitest";
import { propertiesIn } from "../src/index.ts";
import { FIXTURES } from "./expected.ts";

const folderOf = (release: string) => `${FIXTURES}/servers/${release}-properties`;

async function linesIn(source: string): Promise<readonly string[]> {
  const text = (pairs: ReadonlyMap<string, string>) => Array.from(pairs, (pair) => pair.join("=")).join();
  const found = await Array.fromAsync(propertiesIn(createDisk(), [source]), (one) => {
    if (one.is !== "properties") return one.is === "unread" ? one.reason : one.is;
    return `${one.path} ${one.alias ?? "-"} (${text(one.tags)}) (${text(one.attributes)})`;
  });
  return found.sort();
}

/** The state after test/compat/tsfiles/statements/properties.sql. */
const OF_PUMP = [
  "root.plant.pump.empty never () ()",
  "root.plant.pump.heat temperature (unit=C) ()",
  "root.plant.pump.late - () (note=温度)",
  "root.plant.pump.speed rpm (hall=seven,unit=perMinute) (maker=x)",
];

function copyOf(release: string): string {
  const copy = mkdtempSync(`${tmpdir()}/ringtide-test-`);
  onTestFinished(() => rmSync(copy, { recursive: true }));
  cpSync(folderOf(release), copy, { recursive: true });
  return copy;
}

it("finds the latest aliases, tags and attributes, and ignores deleted series", async () => {
  expect(await linesIn(`${folderOf("0.12.0")}/data`)).toEqual(OF_PUMP);
  expect(await linesIn(folderOf("2.0.1-beta"))).toEqual([...OF_PUMP, "root.plant.truck.born birthday (kind=day1) ()"]);
});

it("reports a schema region that has tags but no snapshot", async () => {
  const copy = copyOf("2.0.1-beta");
  rmSync(`${copy}/data/datanode/consensus`, { recursive: true });
  expect(await linesIn(copy)).toEqual(["this schema region has no snapshot"]);
});

it.each([
  ["0.12.0", "mlog.bin"],
  ["2.0.1-beta", "*0/sm/*/mtree.snapshot"],
])("reports a truncated schema of %s, and survives any corrupted byte", async (release, name) => {
  const copy = copyOf(release);
  const [path = ""] = globSync(`${copy}/**/${name}`);
  const bytes = readFileSync(path);
  writeFileSync(path, bytes.subarray(0, -3));
  expect(await linesIn(copy)).toEqual(["unexpected end of data"]);
  for (let at = 0; at < bytes.length; at += 7) {
    writeFileSync(path, Uint8Array.from(bytes).with(at, 0xfe));
    expect((await linesIn(copy)).length).toBeGreaterThan(0);
  }
});
