/** Downloads for Excel, as LibreOffice reads them. */

import { execFile, spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import type { LocalClusterState } from "@ringtide/cli";
import { beforeAll, expect, it } from "vitest";
import { sharedCluster } from "../../support/shared-cluster.ts";
import { button, openSql, run as runInConsole } from "../console/sql-support.ts";
import { accessibilityProblems, expectErrors, hasChromium } from "../console/support.ts";
import { send, urlOf } from "./support.ts";

const hasLibreOffice = spawnSync("sh", ["-c", "command -v soffice"]).status === 0;
if (!hasLibreOffice) {
  const problem = "cannot open workbooks: soffice is not on the PATH";
  if (process.env["LIBREOFFICE"] === "required") throw new Error(problem);
  console.warn(`SKIPPED: ${problem}`);
}

let cluster: LocalClusterState;

const windows = (count: number): string => `SELECT count(f) FROM root.x.d GROUP BY ([0, ${count}), 1ms)`;
const download = (body: string, zone = "UTC"): Promise<Response> =>
  fetch(`${urlOf(cluster)}/sql?format=xlsx&zone=${zone}`, { method: "POST", body });

async function run(sql: string): Promise<string> {
  const { status, text } = await send(`${urlOf(cluster)}/sql`, sql);
  expect(status, text).toBe(200);
  return text;
}

beforeAll(async () => {
  cluster = await sharedCluster({ nodes: 1 });
  for (const [name, type] of Object.entries({ f: "FLOAT", i: "INT64", t: "TEXT", day: "DATE", b: "BOOLEAN" }))
    await run(`CREATE TIMESERIES root.x.d.${name} WITH DATATYPE=${type}`);
  await run(`INSERT INTO root.x.d(time, f, i, t, day, b) VALUES
    (1899-12-31T12:00:00Z, NaN, 1000000000000001, ' _x0041_ _x0042\u0001 <&> \uffff 炉', '1900-02-28', null),
    (2026-10-25T00:30:00.001Z, null, null, '${"x".repeat(40_000)}', '1900-03-01', false),
    (2026-10-25T01:30:00.001Z, 0.1, -999999999999999, '=1+1', '2026-12-31', true)`);
});

/** Returns the lines of each workbook as it is displayed, with only the text cells in quotes. */
async function opened(...responses: readonly Response[]): Promise<string[][]> {
  const cwd = mkdtempSync(join(tmpdir(), "workbooks-"));
  for (const [at, response] of responses.entries()) writeFileSync(join(cwd, `${at}.xlsx`), await response.bytes());
  const profile = `-env:UserInstallation=${pathToFileURL(join(cwd, "profile")).href}`;
  const filter = "csv:Text - txt - csv (StarCalc):44,34,76,1,,1033,true,true,true";
  const files = responses.map((_, at) => `${at}.xlsx`);
  const env = { ...process.env, LC_ALL: "C.UTF-8" };
  await promisify(execFile)("soffice", [profile, "--headless", "--convert-to", filter, ...files], { cwd, env });
  return responses.map((_, at) =>
    readFileSync(join(cwd, `${at}.csv`), "utf8")
      .trimEnd()
      .split("\n"),
  );
}

it.skipIf(!hasLibreOffice)("has dates in the chosen zone, numbers as numbers, and texts as texts", async () => {
  const [rows, last, outer, empty] = await opened(
    await download('SELECT f AS "=f", i, t, day, b FROM root.x.d', "Europe/Berlin"),
    await download("SELECT LAST f, t FROM root.x.d"),
    await download("SELECT value FROM (SELECT LAST t FROM root.x.d)"),
    await download("SELECT f FROM root.x.d WHERE time = 0"),
  );
  expect(rows?.map((line) => line.replace(/x{100,}/, ({ length }) => `${length} x`))).toEqual([
    '"Time (Europe/Berlin)","=f","root.x.d.i","root.x.d.t","root.x.d.day","root.x.d.b","Time (ISO 8601)"',
    '"1899-12-31T13:00:00.000+01:00","NaN","1000000000000001"," _x0041_ _x0042\u0001 <&> \uffff 炉","1900-02-28",,"1899-12-31T13:00:00.000+01:00"',
    '2026-10-25 02:30:00.001,,,"32755 x [truncated]",1900-03-01,FALSE,"2026-10-25T02:30:00.001+02:00"',
    '2026-10-25 02:30:00.001,0.1,-999999999999999,"=1+1",2026-12-31,TRUE,"2026-10-25T02:30:00.001+01:00"',
  ]);
  expect(last?.slice(1)).toEqual([
    '2026-10-25 01:30:00.001,"root.x.d.f",0.1,"FLOAT"',
    '2026-10-25 01:30:00.001,"root.x.d.t","=1+1","TEXT"',
  ]);
  expect(outer?.[1]).toMatch(/,"=1\+1"$/);
  expect(empty).toEqual(['"Time (UTC)","root.x.d.f"']);
});

it.each([
  ["more than 1,048,575 rows", windows(1_048_576)],
  ["more than 16,384 columns", `SELECT ${new Array(3277).fill("*").join()} FROM root.x.d WHERE time = 0`],
  ["only a statement that changes nothing", "DELETE FROM root.x.d.f"],
])("is refused with '%s'", async (message, sql) => {
  const response = await download(sql);
  expect([response.status, await response.text()]).toEqual([400, expect.stringContaining(message)]);
});

it("takes a full sheet, and ends the query when the client leaves", async () => {
  const response = await download(windows(1_048_575));
  expect(response.status).toBe(200);
  await response.body?.cancel();
  await expect.poll(() => run("SHOW QUERIES")).not.toContain("count(f)");
});

it.skipIf(!hasChromium)("the console saves a workbook, or says that the result has too many rows", async () => {
  const page = await openSql(cluster);
  await runInConsole(page, windows(3));
  const [saved] = await Promise.all([page.waitForEvent("download"), button(page, "Download Excel").click()]);
  expect(saved.suggestedFilename()).toMatch(/\.xlsx$/);
  expect(readFileSync(await saved.path(), "latin1")).toContain("xl/workbook.xml");
  expectErrors(page, /400.*console\/download/);
  await runInConsole(page, windows(2_000_000));
  await page.getByText("at most 100,000 rows").waitFor();
  await button(page, "Download Excel").click();
  await page.getByText("more than 1,048,575 rows").waitFor();
  expect(await accessibilityProblems(page)).toEqual([]);
});
