/** The console's import page, from an empty node on. The tests build on each other. */
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { killNode, type LocalClusterState, restartNode } from "@ringtide/cli";
import type { ImportState } from "@ringtide/proto";
import { eventually } from "@ringtide/testkit/testing";
import { writeXlsx } from "hucre/xlsx";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { temporaryDirectory } from "../../support/scripts.ts";
import { basic, send, urlOf } from "../http/support.ts";
import { button, plotOf } from "./plot-support.ts";
import { MARKUP } from "./sql-support.ts";
import { accessibilityProblems, hasChromium, logIn, NODE_DOWN, openConsole } from "./support.ts";
import { goTo, rowsOf } from "./tables.ts";

const PASSWORD = "a secret";
const START_MS = Date.UTC(2021, 5, 1);
const HOUR_MS = 3_600_000;
const OVERFLOW = "document.querySelector('main').scrollWidth - document.querySelector('main').clientWidth";

let cluster: LocalClusterState;
let rootHeaders: Record<string, string> = {};

beforeAll(async () => {
  cluster = await startTestCluster({ nodes: 1 });
});
afterAll(() => endTestCluster(cluster));

/** Returns the last line of the result. */
async function asRoot(sql: string): Promise<string> {
  const { status, text } = await send(`${urlOf(cluster)}/sql?format=csv`, sql, rootHeaders);
  expect(status, text).toBe(200);
  return text.trimEnd().split("\n").at(-1) ?? "";
}

function drop(page: Page, name: string, content: Uint8Array): Promise<void> {
  return dropAll(page, [[name, content]]);
}

async function dropAll(page: Page, files: readonly (readonly [name: string, content: Uint8Array])[]): Promise<void> {
  await page.getByRole("heading", { level: 1 }).waitFor();
  const dataTransfer = await page.evaluateHandle(`(() => {
    const transfer = new DataTransfer();
    for (const [name, bytes] of ${JSON.stringify(files.map(([name, content]) => [name, [...content]]))})
      transfer.items.add(new File([new Uint8Array(bytes)], name));
    return transfer;
  })()`);
  await page.getByRole("main").dispatchEvent("drop", { dataTransfer });
}

async function choose(page: Page, name: string, buffer: Buffer): Promise<void> {
  const [chooser] = await Promise.all([page.waitForEvent("filechooser"), button(page, "Choose a file").click()]);
  await chooser.setFiles({ name, mimeType: "text/csv", buffer });
}

async function inspect(page: Page, name: string): Promise<void> {
  for (const [colorScheme, width] of [
    ["dark", 360],
    ["light", 1280],
  ] as const) {
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize({ width, height: 800 });
    await page.locator(`[data-theme=${colorScheme}]`).waitFor();
    await expect.poll(() => page.evaluate(OVERFLOW)).toBe(0);
    expect(await accessibilityProblems(page), name).toEqual([]);
    const directory = process.env["SCREENSHOTS"];
    if (directory) await page.screenshot({ path: join(directory, `import-${name}-${width}.png`), fullPage: true });
  }
}

/** A file of several batches, whose second half belongs to another device. */
function twoDevices(rows: number): Buffer {
  const lines = Array.from({ length: rows }, (_, i) => `${START_MS + i},${i < rows / 2 ? "a" : "b"},${i}\n`);
  return Buffer.from(`Time,Device,v\n${lines.join("")}`);
}

/** A row for each of 146 hours. */
function logger(offset: number, header = "Time,Temperature (°C)"): string {
  const rowOf = (i: number) => `${new Date(START_MS + i * HOUR_MS).toISOString()},${offset + (i % 24) / 4}\n`;
  return `${header}\n${Array.from({ length: 146 }, (_, i) => rowOf(i)).join("")}`;
}

describe.skipIf(!hasChromium)("in a browser", () => {
  it("a dropped workbook becomes a plot of its time range, and a saved dashboard", async () => {
    const rows = Array.from({ length: 48 }, (_, i) => [new Date(START_MS + i * HOUR_MS), i, 20 + Math.sin(i / 4)]);
    const sheets = [{ name: "June", rows: [["Hall 1"], ["Time", "No", "Temperature (°C)"], ...rows] }];
    const page = await openConsole(cluster, { timezoneId: "Europe/Berlin" });
    await page.getByRole("link", { name: "choose the file" }).waitFor();
    await drop(page, "hall 1.xlsx", await writeXlsx({ sheets }));
    await page.getByText("48 rows from 2021-06-01 00:00:00 +02:00 to 2021-06-02 23:00:00 +02:00").waitFor();
    expect((await rowsOf(page, "Series of the file"))[1]).toMatch(
      /^root.imports."hall 1"."Temperature \(°C\)".*DOUBLE.*°C.*48/,
    );
    expect(await asRoot("COUNT TIMESERIES root")).toBe("0");
    await inspect(page, "preview");
    await page.getByLabel("Device", { exact: true }).fill("root.plant.hall");
    expect(await button(page, "Import").isDisabled()).toBe(true);
    await button(page, "Update preview").click();
    await page.getByText("root.plant.hall.No").waitFor();
    await button(page, "Import").click();
    await page.getByText(/^Imported 48 rows from 2021-06-01 .* into root.plant.hall\./).waitFor();
    await page.getByRole("link", { name: "Open in Explorer" }).click();
    await page.getByRole("heading", { level: 1, name: "Explorer" }).waitFor();
    await plotOf(page).locator("canvas").waitFor();
    const shown = new URLSearchParams(page.url().replace(/.*\?/, ""));
    expect(shown.getAll("series")).toEqual(['root.plant.hall."Temperature (°C)"']);
    expect(Number(shown.get("from"))).toBe(START_MS - 2 * HOUR_MS);
    await button(page, "Add to dashboard").click();
    await page.getByRole("textbox", { name: "Name" }).fill("Hall");
    await button(page, "Add").click();
    await page.waitForURL(/#\/dashboards\?id=/);
    await page.reload();
    await page.getByRole("article").locator("canvas").waitFor();
    await goTo(page, "Import");
    await page.getByText("Imported 48 rows").waitFor();
  });

  it("an ambiguous file offers the corrections, keeps markup as text, and returns its rejected rows", async () => {
    const page = await openConsole(cluster, { fragment: "#/import", timezoneId: "Asia/Tokyo" });
    await button(page, "Choose a file").waitFor();
    await inspect(page, "empty");
    const text = `\ufeffTime (UTC)\tv\tnote\n03/04/2021\t1\t${MARKUP}\n04/04/2021\tBad\t\n05/04/2021\t2\t\nSum\t3\t\n`;
    await choose(page, "days.csv", Buffer.from(text, "utf16le"));
    await button(page, "Use --dates mdy").waitFor();
    await inspect(page, "ambiguous");
    await button(page, "Use --dates dmy").click();
    await button(page, "Use --null Bad").click();
    await page.getByText("from 2021-04-03 00:00:00 UTC").waitFor();
    expect((await rowsOf(page, "Series of the file"))[1]).toContain(MARKUP);
    await button(page, "Import").click();
    await page.getByText("into root.imports.days. Rejected: 1 row. Without values: 1 row.").waitFor();
    await inspect(page, "done");
    const [download] = await Promise.all([
      page.waitForEvent("download"),
      button(page, "Download 1 rejected row").click(),
    ]);
    expect(readFileSync(await download.path(), "utf8")).toContain("\tSum\t3");
  });

  it("a ZIP of three loggers keeps all rows, plots them, and takes back a corrected row", async () => {
    const page = await openConsole(cluster, { fragment: "#/import" });
    const roof = `${logger(10)}noon,7\n`;
    const files = Object.entries({ hall: logger(20), roof, yard: logger(0) });
    // The page packs files with these names, which a dropped directory gives them, into loggers.zip.
    await dropAll(
      page,
      files.map(([name, text]) => [`loggers/${name}.csv`, Buffer.from(text)]),
    );
    await page.getByText(/Ready to import 438 rows .* into 3 devices/).waitFor();
    await inspect(page, "loggers");
    await button(page, "Import").click();
    await page.getByText(/^Imported 438 rows .* into 3 devices\. Rejected: 1 row/).waitFor();
    const plot = page.getByRole("article", { name: "Stored points" });
    await plot.locator("canvas").waitFor();
    for (const name of ["hall", "roof", "yard"]) await plot.getByText(name).first().waitFor();
    expect((await rowsOf(page, "Tables of the file"))[1]).toMatch(/roof.csv.*root.imports.loggers.roof.*146.*1/);
    await inspect(page, "loggers-done");
    const [download] = await Promise.all([
      page.waitForEvent("download"),
      button(page, "Download 1 rejected row of roof.csv").click(),
    ]);
    const corrected = readFileSync(await download.path(), "utf8").replace(",noon,", ",2021-07-01T12:00:00Z,");
    await drop(page, download.suggestedFilename(), Buffer.from(corrected));
    await page.getByText(/Ready to import 1 row .* into root.imports.loggers.roof\./).waitFor();
    await button(page, "Import").click();
    await page.getByText("Imported 1 row").waitFor();
    expect(await asRoot("SELECT count(*) FROM root.imports.loggers.*")).toMatch(/146,147,146$/);
  });

  it("a file that would replace points offers another device, or to overwrite them", async () => {
    const page = await openConsole(cluster, { fragment: "#/import" });
    const lowest = (device: string) => asRoot(`SELECT min_value(v) FROM root.imports.${device}`);
    const preview = async (name: string, offset: number): Promise<void> => {
      await drop(page, name, Buffer.from(logger(offset, "Time,v")));
      await page.getByText("Imported 146 rows").waitFor({ state: "detached" });
    };
    const confirm = async (): Promise<void> => {
      await button(page, "Import").click();
      await page.getByText("Imported 146 rows").waitFor();
    };
    for (const [name, offset] of [
      ["temp.hall.csv", 1],
      ["temp.roof.csv", 2],
      ["temp.hall.csv", 1],
    ] as const) {
      await preview(name, offset);
      await confirm();
    }
    await preview("temp.hall.csv", 3);
    await page.getByText("would replace 146 stored points with other values").waitFor();
    expect(await button(page, "Import").count()).toBe(0);
    await inspect(page, "conflict");
    await page.getByRole("button", { name: /^Use --into .*temp.hall_2/ }).click();
    await confirm();
    await preview("temp.roof.csv", 4);
    await button(page, "Use --overwrite").click();
    await confirm();
    const devices = ['"temp.hall"', '"temp.hall_2"', '"temp.roof"'];
    expect((await Promise.all(devices.map(lowest))).map((row) => row.at(-1))).toEqual(["1", "3", "4"]);
  });

  it("a directory is imported in one go", async () => {
    const parent = temporaryDirectory();
    onTestFinished(() => rmSync(parent, { recursive: true }));
    mkdirSync(join(parent, "site"));
    writeFileSync(join(parent, "site", "süd.csv"), logger(1, "Time,v"));
    const rows = logger(2, "Time,v")
      .split("\n")
      .map((line) => line.split(","));
    writeFileSync(join(parent, "site", "north.xlsx"), await writeXlsx({ sheets: [{ name: "Data", rows }] }));
    const page = await openConsole(cluster, { fragment: "#/import" });
    const [chooser] = await Promise.all([page.waitForEvent("filechooser"), button(page, "Choose a directory").click()]);
    await chooser.setFiles(join(parent, "site"));
    await button(page, "Import").click();
    await page.getByText("Imported 292 rows").waitFor();
    expect(await asRoot("SELECT count(north.v), count(süd.v) FROM root.imports.site")).toMatch(/146,146$/);
  });

  it("a double click on Import starts one import", async () => {
    const page = await openConsole(cluster, { fragment: "#/import" });
    await choose(page, "twice.csv", Buffer.from(`${logger(0)}noon,7\n`));
    // Both clicks arrive before the node has answered the first.
    await button(page, "Import").evaluate((element) => {
      element.click();
      element.click();
    });
    await page.getByText("Imported 146 rows").waitFor();
    expect(await page.getByRole("alert").allInnerTexts()).toEqual([expect.stringContaining("Imported 146 rows")]);
  });

  it("an upload that never starts can be stopped", async () => {
    const page = await openConsole(cluster, { fragment: "#/import" });
    await page.route(/import\/upload/, () => {});
    await choose(page, "stuck.csv", Buffer.from(logger(0)));
    await button(page, "Stop").click();
    await button(page, "Choose a file").waitFor();
    expect(await page.getByRole("alert").count()).toBe(0);
  });
});

describe("with passwords", () => {
  const cookies = new Map<string, string>();
  const post = (user: string, name: string, body?: object | string) =>
    send(`${urlOf(cluster)}/console/${name}`, typeof body === "object" ? JSON.stringify(body) : body, {
      "ringtide-console": "1",
      cookie: cookies.get(user) ?? "",
    });
  const stateOf = async (user: string, id: string) =>
    JSON.parse((await post(user, `import/state?id=${id}`)).text) as ImportState;
  const settled = async (user: string, id: string): Promise<ImportState> => {
    await eventually("the step has ended", async () => !(await stateOf(user, id)).isRunning);
    return stateOf(user, id);
  };
  const begin = (user: string, sizeBytes: number, zone = "UTC") =>
    post(user, "import/begin", { name: "f.csv", sizeBytes, zone });

  async function upload(user: string, text: string, zone?: string): Promise<ImportState> {
    const { id } = JSON.parse((await begin(user, Buffer.byteLength(text), zone)).text) as ImportState;
    await post(user, `import/upload?id=${id}`, text);
    return settled(user, id);
  }

  beforeAll(async () => {
    await asRoot(`ALTER USER root SET PASSWORD '${PASSWORD}'`);
    rootHeaders = basic("root", PASSWORD);
    await asRoot("CREATE DATABASE root.site");
    for (const user of ["ann", "bob", "eve"]) await asRoot(`CREATE USER ${user} '${PASSWORD}'`);
    await asRoot("GRANT USER ann PRIVILEGES INSERT_TIMESERIES ON root.site.ann");
    await asRoot("GRANT USER bob PRIVILEGES INSERT_TIMESERIES ON root.site.two.a");
    for (const user of ["root", "ann", "eve"]) {
      const { headers } = await post(user, "login", { user, password: PASSWORD });
      cookies.set(user, headers.get("set-cookie")?.split(";")[0] ?? "");
    }
  });

  it("refuses a user who may insert nowhere, and a file above the limit or of another size", async () => {
    expect((await begin("eve", 10)).status).toBe(403);
    expect((await begin("root", 2 ** 31 + 1)).status).toBe(413);
    const { id } = JSON.parse((await begin("root", 5)).text) as ImportState;
    await post("root", `import/upload?id=${id}`, "Time,v\n2021-01-01,1\n");
    expect((await stateOf("root", id)).error?.message).toContain("the file has changed");
    expect((await post("root", "import/run", { id })).status).toBe(400);
  });

  it("stops an upload whose file does not arrive, or arrives only in part", async () => {
    for (const isSending of [false, true]) {
      const { id } = JSON.parse((await begin("root", 100)).text) as ImportState;
      const headers = { "ringtide-console": "1", cookie: cookies.get("root") ?? "" };
      const body = new ReadableStream({ start: (stream) => stream.enqueue(Buffer.from("Time,v\n")) });
      const url = `${urlOf(cluster)}/console/import/upload?id=${id}`;
      const sent = isSending ? fetch(url, { method: "POST", headers, body, duplex: "half" }) : undefined;
      await eventually("the bytes have arrived", async () => !isSending || !!(await stateOf("root", id)).progress);
      const stopped = JSON.parse((await post("root", "import/stop", { id })).text) as ImportState;
      expect(stopped).toMatchObject({ isRunning: false, error: { message: expect.stringContaining("was stopped") } });
      await Promise.allSettled([sent]);
    }
  });

  it("imports with the user's privileges, and hides the file from others", async () => {
    const { id, error } = await upload("ann", "Time,v (kW)\n2021-01-01,1\n");
    // Nothing tells this user whether the import would replace points.
    expect(error).toEqual({
      code: "NO_PERMISSION",
      message: expect.stringMatching(/READ_TIMESERIES on root.site.ann.f.*stopped before writing.*pass --overwrite/),
    });
    expect((await post("ann", "import/run", { id })).status).toBe(400);
    expect([await stateOf("root", id), (await post("eve", "import/run", { id })).status]).toEqual([{}, 400]);
    await post("ann", "import/preview", { id, flags: ["--overwrite", "--into=root.site.other"] });
    expect((await settled("ann", id)).notices.at(-1)).toContain("needs the privilege INSERT_TIMESERIES");
    await post("ann", "import/run", { id });
    expect((await settled("ann", id)).error?.code).toBe("NO_PERMISSION");
    await post("ann", "import/preview", { id, flags: ["--overwrite"] });
    expect((await settled("ann", id)).preview?.series).toMatchObject([{ path: 'root.site.ann.f."v (kW)"' }]);
    await post("ann", "import/run", { id });
    const { result, notices } = await settled("ann", id);
    expect([result?.stored, notices.at(-1)]).toEqual([
      1,
      expect.stringMatching(/1 unit could not be stored.*ALTER_TIMESERIES/),
    ]);
    expect(await asRoot("COUNT TIMESERIES root.site")).toBe("1");
  });

  it("prefers a time zone that the file states above its header to that of the browser", async () => {
    const { preview } = await upload("root", "time zone, UTC+0200\nTime,v\n2021-01-01 02:00,1\n");
    expect(preview?.range?.from).toBe(String(Date.UTC(2021, 0, 1)));
  });

  it.each(['"(UTC+01:00) Amsterdam, Berlin"', "Europe/Berlin (UTC+01:00)", "GMT Standard Time"])(
    "does not take the time zone %s for a fixed offset",
    async (name) => {
      const { preview } = await upload("root", `time zone,${name}\nTime,v\n2021-07-01 02:00,1\n`, "Europe/Berlin");
      expect(preview?.range?.from).toBe(String(Date.UTC(2021, 6, 1)));
    },
  );

  it("takes the paths and types of an export", async () => {
    const { id } = await upload("root", "Time,root.export.d.day(DATE)\n5,2021-02-03\n");
    await post("root", "import/run", { id });
    await settled("root", id);
    expect(await asRoot("SELECT day FROM root.export.d")).toMatch(/,2021-02-03$/);
  });

  it("reads one file of a user at a time, and leaves the other thread to another user", async () => {
    const small = "Time,v\n2021-01-01,1\n";
    const [first, second] = [await upload("root", twoDevices(20_000).toString()), await upload("root", small)];
    const other = await upload("ann", small);
    const files = [
      ["root", first.id],
      ["root", second.id],
      ["ann", other.id],
    ] as const;
    // The requests arrive while the first thread is still loading the importer.
    await Promise.all(files.map(([user, id]) => post(user, "import/preview", { id, flags: ["--overwrite"] })));
    const errors = await Promise.all(files.map(async ([user, id]) => (await settled(user, id)).error?.message));
    expect([errors.filter(Boolean), errors[2]]).toEqual([[expect.stringContaining("a file of user root")], undefined]);
  });

  it("a stopped import has stored exactly what it says, and continues", async () => {
    const { id } = await upload("root", twoDevices(300_000).toString());
    const count = async () =>
      (await asRoot("SELECT count(v) FROM root.imports.f.* GROUP BY LEVEL = 2")).split(",").at(-1);
    await post("root", "import/run", { id });
    await eventually("rows are stored", async () => Boolean((await stateOf("root", id)).written?.rows));
    await post("root", "import/stop", { id });
    const { written, mayHaveWrittenMore } = await stateOf("root", id);
    if (!mayHaveWrittenMore) expect(await count()).toBe(String(written?.rows));
    await post("root", "import/run", { id });
    expect([(await settled("root", id)).result?.stored, await count()]).toEqual([300_000, "300000"]);
  });

  it.skipIf(!hasChromium)("an interrupted import says what it has stored, even after a crash of the node", async () => {
    const page = await openConsole(cluster, {
      fragment: "#/import",
      expectedErrors: [NODE_DOWN, /status of 503/, /status of 403 .*panel/],
    });
    await logIn(page, "bob", PASSWORD);
    await choose(page, "two.csv", twoDevices(100_000));
    await button(page, "Use --overwrite").click();
    await button(page, "Import").waitFor();
    await page.getByLabel("Device", { exact: true }).fill("root.site.two");
    await button(page, "Update preview").click();
    await page.getByText("root.site.two.b.v: choose another device").waitFor();
    await button(page, "Import").click();
    const said = await page.getByText("The import has stopped.").textContent();
    const [stored = "", rows = ""] =
      /([\d,]+) rows stored, up to line [\d,]+\. Some later rows may be stored too/.exec(said ?? "") ?? [];
    expect(await asRoot(`SELECT count(v) FROM root.site.two.a WHERE v < ${rows.replace(",", "")}`)).toBe(
      rows.replace(",", ""),
    );
    await inspect(page, "stopped");
    await killNode(cluster.directory, 1);
    await restartNode(cluster.directory, 1);
    await page.reload();
    await page
      .getByText(/The node has restarted/)
      .getByText(stored)
      .waitFor();
    expect(existsSync(join(cluster.nodes[0]?.dataDirectory ?? "", "console-uploads"))).toBe(false);
  });
});
