import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { createDisk } from "@ringtide/common/node";
import { expect, it, onTestFinished } from "vitest";
import { findFiles } from "../src/index.ts";
import { differences, expectedIn, FIXTURES, readAll } from "./expected.ts";

const FOLDER = `${FIXTURES}/servers`;
const RELEASES = readdirSync(FOLDER, { withFileTypes: true }).flatMap((one) => (one.isDirectory() ? [one.name] : []));

it.each(RELEASES)("reads the same values from a data directory as IoTDB %s returned", async (release) => {
  const { series } = await readAll(`${FOLDER}/${release}/data`);
  expect(series.size).toBeGreaterThan(0);
  expect(differences(series, expectedIn(`${FOLDER}/${release}/expected.zst`))).toEqual([]);
  const files = await findFiles(createDisk(), [`${FOLDER}/${release}`]);
  expect(new Set(files.map(({ precision }) => precision))).toEqual(new Set([release.endsWith("-us") ? "us" : "ms"]));
});

/** Copies a server's data directory. `wrong` lists the differences from that server's results. */
function copyOf(release: string) {
  const data = mkdtempSync(`${tmpdir()}/ringtide-test-`);
  onTestFinished(() => rmSync(data, { recursive: true }));
  cpSync(`${FOLDER}/${release}/data`, data, { recursive: true });
  const named = (ending: string) =>
    readdirSync(data, { recursive: true, encoding: "utf8" }).flatMap((name) =>
      name.endsWith(ending) ? `${data}/${name}` : [],
    );
  const wrong = async (options = {}) =>
    differences((await readAll(data, options)).series, expectedIn(`${FOLDER}/${release}/expected.zst`));
  return { data, named, wrong };
}

it("asks for the release if a deletion depends on it and the directory does not record it", async () => {
  const { data, wrong } = copyOf("0.12.0");
  rmSync(`${data}/system`, { recursive: true });
  await expect(wrong()).rejects.toThrow(/root\.fleet\.b\..* pass --release/);
  expect(await wrong({ release: "0.12.6" })).toEqual([]);
  expect(await wrong({ release: "0.13" })).not.toEqual([]);
});

it("accepts deletions with Windows line endings, and ignores aborted ones", async () => {
  const { named, wrong } = copyOf("0.12.0");
  const all = "DELETION,root.*,999999,0,999999";
  for (const path of named(".mods"))
    writeFileSync(path, `\ufeff${readFileSync(path, "utf8")}${all}\naborted\n\n`.replaceAll("\n", "\r\n"));
  expect(await wrong()).toEqual([]);
});

it("skips IoTDB's hard links to files, which have no deletions", async () => {
  const { data, named, wrong } = copyOf("2.0.1-beta");
  for (const path of named(".tsfile"))
    cpSync(path, path.replace(`${data}/datanode/data/`, `${data}/datanode/data/snapshot/1/`));
  expect(await wrong()).toEqual([]);
});

it.each([
  ["0.12.0", ".mods", "DELETION,root.pl"],
  ["2.0.1-beta", ".mods2", "\u0001\u0000"],
])("reads a file of %s with a truncated %s only in recovery mode", async (release, ending, half) => {
  const { named, wrong } = copyOf(release);
  writeFileSync(named(ending)[0] ?? "", half, { flag: "a" });
  await expect(wrong()).rejects.toThrow("the deletion file is truncated");
  await expect(wrong()).rejects.toMatchObject({ details: { recoverable: true } });
  expect(await wrong({ recovers: true })).toEqual([]);
});

it("finds the deletions and the order of files through symbolic links", async () => {
  const { data, named } = copyOf("1.0.1");
  const paths = named(".tsfile");
  mkdirSync(`${data}/links/pipe`, { recursive: true });
  for (const [i, path] of paths.entries()) symlinkSync(path, `${data}/links/pipe/${paths.length - i}.tsfile`);
  expect(differences((await readAll(`${data}/links`)).series, expectedIn(`${FOLDER}/1.0.1/expected.zst`))).toEqual([]);
});

it("keeps files without a version in argument order", async () => {
  const paths = ["pages", "empty", "names"].map((name) => `${FIXTURES}/writers/0.12.6-${name}.tsfile`);
  expect((await findFiles(createDisk(), paths)).map(({ path }) => path)).toEqual(paths);
});
