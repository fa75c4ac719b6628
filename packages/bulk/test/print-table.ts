/** Prints the text that the importer reads for a workbook's sheet `Data`. A test runs this program with a small heap. */

import { readFileSync } from "node:fs";
import { Archive } from "../src/csv/files/archive.ts";
import { readWorkbook, writeSheet } from "../src/csv/files/workbook.ts";

const path = process.argv[2] ?? "";
const unpacking = { path, maxBytes: Infinity, signal: new AbortController().signal, say: console.error };
const archive = await Archive.open(path, unpacking);
const workbook = await readWorkbook(archive, unpacking);
await writeSheet(`${path}.sheet`, { workbook, sheet: "Data", options: {}, unpacking });
archive.close();
process.stdout.write(readFileSync(`${path}.sheet`));
