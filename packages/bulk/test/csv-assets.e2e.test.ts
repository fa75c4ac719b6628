import { expect, it } from "vitest";
import { CsvFile, type Outcome } from "./csv-files.ts";
import { nodeForImports } from "./import-node.ts";

const node = nodeForImports();

/** Returns the outcome, with the tags of the devices `a`, `b` and `b.x`. */
async function importList(content: string, flags = ""): Promise<Outcome & { tags: unknown[] }> {
  const file = new CsvFile(node.session, node.directory, content);
  for (const name of ["a", "b", "b.x"]) await node.session.execute(`CREATE TIMESERIES ${file.device}.${name}.s INT32`);
  const outcome = await file.import(`--tags ${flags}`);
  const rows = await (await node.session.execute(`SHOW TIMESERIES ${file.device}`)).toArray();
  return { ...outcome, tags: rows.map(({ values }): unknown => JSON.parse(String(values[6]))) };
}

it.each([
  ["Device,line\na,007\nb,\n", ""],
  ["\ufeffAssets;;\r\n;;\r\nline ; device;\r\n 007 ;a;\r\n;;\r\n", ""],
  ["Device\tline\nDEVICE.a\t007\nDevice\tline\nDEVICE.a\t007", ""],
  ["Machine,line,remark\na,007,old\nb,n/a,new\n", "--device-column Machine --skip-column remark --null n/a"],
  ["Machine,line\na,007\n", "--device-column 1"],
  ["a;007\n", "--header Device,line"],
  ["Device,line\na,1\na,007\n", "--duplicates last"],
])("reads the asset list %j %s", async (content, flags) => {
  expect(await importList(content, flags)).toMatchObject({ end: "whole", tags: [{ line: "007" }, null, null] });
});

it("stores keys and values as they are written", async () => {
  const { tags } = await importList(`Device,made by?\na,"O'Neil, ""Söhne"" \\ --\nInc."\n`);
  expect(tags[0]).toEqual({ "made by?": `O'Neil, "Söhne" \\ --\nInc.` });
});

it("prefers the row of a device to that of its parent", async () => {
  const { tags } = await importList("Device,k,line\nDEVICE.b.x,own,\nDEVICE.b,parent,1\n");
  expect(tags).toEqual([null, { k: "parent", line: "1" }, { k: "own", line: "1" }]);
});

it("reports unknown devices and malformed rows, and imports the others", async () => {
  const { end, said, tags } = await importList("Device,k\na,1\nOven 9,2\nb,3,4\n,5\n*,6\n");
  expect([end, tags]).toEqual(["partial", [{ k: "1" }, null, null]]);
  expect(said).toMatch(/line 3: unknown device .*"Oven 9"/);
  expect(said).toContain("tagged 1 series of 1 device from FILE; unknown: 2 devices; rejected: 2 rows");
});

it.each([
  ["Machine,k\na,1\n", "--device-column"],
  ["Device,k\nb,1\na,1\na,2\n", "--duplicates last"],
  ["Device,k,k\na,1,2\n", "--skip-column 3"],
  ["", "empty"],
])("writes nothing from %j", async (content, advice) => {
  expect(await importList(content)).toEqual({
    end: expect.stringMatching(/^CSV_/),
    said: expect.stringContaining(advice),
    tags: [null, null, null],
  });
});
