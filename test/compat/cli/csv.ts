import { execFile } from "node:child_process";
import { mkdirSync, rmSync } from "node:fs";
import { isDeepStrictEqual, promisify } from "node:util";
import { addressOf } from "@ringtide/cli";
import { connect } from "@ringtide/client";
import { runScript, temporaryDirectory } from "../../support/scripts.ts";

/**
 * Exchanges files with IoTDB's CSV tools. Arguments: their class path, HOST, PORT, STORAGE-GROUP, and the address of
 * Ringtide's client port.
 */
const [classPath = "", host = "", port = "", group = "", rpc = ""] = process.argv.slice(2);
const cwd = temporaryDirectory();
const session = await connect({ addresses: [rpc] });

const COLUMNS = [
  { name: "b", type: "BOOLEAN", values: [true, null, false] },
  { name: "i", type: "INT32", values: [-(2 ** 31), 7, null] },
  { name: "l", type: "INT64", values: [2n ** 63n - 1n, null, 0n] },
  { name: "f", type: "FLOAT", values: [0.1, 1e10, null] },
  { name: "d", type: "DOUBLE", values: [1.234, null, 1e-300] },
  { name: "t", type: "TEXT", values: ['a, "b" c', "two\nlines", "温度 C:\\new"] },
  { name: "s", type: "STRING", values: ["12", null, "it's"] },
  { name: "day", type: "DATE", values: ["2026-04-03", null, "1999-12-31"] },
  { name: "at", type: "TIMESTAMP", values: [1_775_210_400_123n, 0n, null] },
  { name: "raw", type: "BLOB", values: [Uint8Array.of(0xca, 0xfe), null, Uint8Array.of(0)] },
] as const;

async function theirs(tool: string, ...words: readonly string[]): Promise<string> {
  const flags = ["-ft", "csv", "-h", host, "-p", port, "-u", "root", "-pw", "root", ...words];
  const java = ["-Dfile.encoding=UTF-8", "-cp", classPath, `org.apache.iotdb.tool.data.${tool}`];
  return (await promisify(execFile)("java", [...java, ...flags], { cwd })).stdout;
}

async function ours(script: string, ...words: readonly string[]): Promise<string> {
  const address = addressOf(rpc);
  const { out, err } = await runScript(script, ["-h", address.host, "-p", String(address.port), ...words], { cwd });
  return out + err;
}

async function everything() {
  const result = await session.execute(`SELECT ** FROM ${group}`);
  return { columns: result.columns, rows: await result.toArray() };
}

/** Checks a round trip: `save` exports the rows to a directory, and `load` imports them again. */
async function check(name: string, save: (to: string) => Promise<string>, load: (from: string) => Promise<string>) {
  const times = [1, 1_775_210_400_000, 1_775_210_400_123];
  await session.insert(["d1", "d2"].map((device) => ({ device: `${group}.${device}`, times, columns: COLUMNS })));
  const before = await everything();
  const folder = `${cwd}/${name.replaceAll(/\W/g, "-")}`;
  mkdirSync(folder);
  const saved = await save(folder);
  await session.execute(`DELETE TIMESERIES ${group}.**`);
  const loaded = await load(folder);
  const isRight = isDeepStrictEqual(await everything(), before);
  console.log(isRight ? `ok ${name}` : `FAILED ${name}: ${saved} ${loaded}`.replaceAll("\n", " / "));
  if (!isRight) process.exitCode = 1;
  await session.execute(`DELETE STORAGE GROUP ${group}`);
}

for (const [form, sql] of [
  ["by series", `SELECT ** FROM ${group}`],
  ["by device", `SELECT * FROM ${group}.* ALIGN BY DEVICE`],
] as const) {
  await check(
    `import their file ${form}`,
    (folder) => theirs("ExportData", "-t", folder, "-dt", "true", "-tz", "+02:00", "-q", sql),
    (folder) => ours("import-csv.sh", folder),
  );
  await check(
    `they import our file ${form}`,
    (folder) => ours("export-csv.sh", "-td", folder, "--quotes", "backslash", "-q", sql),
    (folder) => theirs("ImportData", "-s", folder),
  );
}
await session.close();
rmSync(cwd, { recursive: true });
console.log("end");
