import type { ImportState } from "@ringtide/proto";
import { eventually } from "@ringtide/testkit/testing";
import { writeXlsx } from "hucre/xlsx";
import { expect } from "vitest";
import type { NodeProcess } from "../../robustness/support/node-process.ts";
import type { UpgradeCase } from "../rolling/upgrade-case.ts";

const DATABASE = "root.console_imports";
const INTO = `--into=${DATABASE}`;
const TIME = "2026-03-13T08:00:00Z";
const SHEETS = Object.entries({ hall: `Time,v ${TIME},1`, roof: `Time,v ${TIME},2 noon,3` }).map(([name, text]) => ({
  name,
  rows: text.split(" ").map((row) => row.split(",")),
}));

async function call({ http }: NodeProcess, name: string, body?: string | Uint8Array<ArrayBuffer>): Promise<string> {
  const request = { headers: { "ringtide-console": "1" }, ...(body !== undefined && { method: "POST", body }) };
  const response = await fetch(`http://${http}/console/import/${name}`, request);
  const text = await response.text();
  expect(response.status, text).toBe(200);
  return text;
}

async function settled(node: NodeProcess, id: string): Promise<ImportState> {
  const stateOf = async (): Promise<ImportState> => JSON.parse(await call(node, `state?id=${id}`)) as ImportState;
  await eventually("the step has ended", async () => !(await stateOf()).isRunning);
  return await stateOf();
}

async function upload(node: NodeProcess): Promise<string> {
  const workbook = Uint8Array.from(await writeXlsx({ sheets: SHEETS }));
  const beginning = { name: "loggers.xlsx", sizeBytes: workbook.length, zone: "UTC" };
  const { id } = JSON.parse(await call(node, "begin", JSON.stringify(beginning))) as ImportState;
  await call(node, `upload?id=${id}`, workbook);
  await settled(node, id);
  return id;
}

async function step(node: NodeProcess, name: string, id: string, flags?: readonly string[]): Promise<ImportState> {
  await call(node, name, JSON.stringify({ id, flags }));
  return await settled(node, id);
}

export const CONSOLE_IMPORTS: UpgradeCase = {
  name: "console-imports",
  async before({ session }) {
    await session.execute(`CREATE DATABASE ${DATABASE}`);
    await session.execute(`INSERT INTO ${DATABASE}.roof(time, v) VALUES (${TIME}, 9.5)`);
  },
  async whileMixed({ first }) {
    const id = await upload(first);
    expect((await step(first, "preview", id, [INTO])).error).toMatchObject({ code: "CSV_CONFLICT" });
    await step(first, "preview", id, [INTO, "--overwrite"]);
    expect((await step(first, "run", id)).result).toMatchObject({ stored: 2, rejected: 1 });
    await call(first, "remove", JSON.stringify({ id }));
  },
  async after({ first, last }) {
    const id = await upload(first);
    // The import is repeated through a node that does not have the file.
    const { preview } = await step(last, "preview", id, [INTO]);
    expect(preview?.tables?.map(({ into }) => into)).toEqual([`${DATABASE}.hall`, `${DATABASE}.roof`]);
    expect((await step(last, "run", id)).written?.tables?.map(({ rejected }) => rejected)).toEqual([0, 1]);
    expect(await call(last, `rejected?id=${id}&table=1`)).toContain(",noon,3");
    await call(last, "remove", JSON.stringify({ id }));
  },
};
