/** Compares CSV import with sending the same rows as tablets, and CSV export with the shell's CSV output. */
import { appendFileSync, statSync, writeFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { addressOf, destroyCluster, startCluster } from "@ringtide/cli";
import { connect, type Session, tabletFromArrays } from "@ringtide/client";
import { printTable, rangeText, short } from "../support/figures.ts";
import { printHeader } from "../support/header.ts";
import { inRunDirectory } from "../support/run-directory.ts";
import { runScript, type ScriptRun } from "../support/run-script.ts";
import { type Pair, runBoth } from "../support/turns.ts";
import { loadAverage } from "../support/usage.ts";

const { values: args } = parseArgs({
  options: {
    dir: { type: "string", default: ".bench" },
    turns: { type: "string", default: "3" },
    rows: { type: "string", default: "2000000" },
  },
});
const ROWS = Number(args.rows);
const TABLET_ROWS = 1000;
const FIRST_MS = Date.UTC(2026, 0, 1);
const NAMES = Array.from({ length: 10 }, (_, i) => `s${i}`);
const DEVICE = "root.csv.d";
const QUERY = `SELECT * FROM ${DEVICE}`;

const timeAt = (row: number) => FIRST_MS + row * 1000;
/** A sensor reading with two decimals. */
const valueAt = (row: number, column: number) => ((row * (column + 7) * 31) % 100_000) / 100;
const rowsFrom = (first: number) => Array.from({ length: TABLET_ROWS }, (_, i) => first + i);

function writeFile(path: string, rows: number): void {
  writeFileSync(path, `Time,${NAMES.map((name) => `${DEVICE}.${name}(DOUBLE)`)}\n`);
  const lineOf = (row: number) => `${new Date(timeAt(row)).toISOString()},${NAMES.map((_, i) => valueAt(row, i))}\n`;
  for (let first = 0; first < rows; first += TABLET_ROWS) appendFileSync(path, rowsFrom(first).map(lineOf).join(""));
}

type Cost = Omit<ScriptRun, "out">;

async function sendTablets(session: Session): Promise<Cost> {
  const sinceMs = performance.now();
  for (let first = 0; first < ROWS; first += TABLET_ROWS) {
    const rows = rowsFrom(first);
    const columns = NAMES.map((name, i) => ({
      name,
      type: "DOUBLE" as const,
      values: rows.map((row) => valueAt(row, i)),
    }));
    await session.insert(tabletFromArrays({ device: DEVICE, times: rows.map(timeAt), columns }));
  }
  return { seconds: (performance.now() - sinceMs) / 1000, mostMb: 0 };
}

let running: string | undefined;

async function measure(directory: string): Promise<void> {
  const [small, large] = [`${directory}/small.csv`, `${directory}/large.csv`];
  writeFile(small, ROWS / 10);
  writeFile(large, ROWS);
  const how = { nodes: 3, replicas: 3, basePort: undefined, flags: {} };
  const state = await startCluster({ directory: `${directory}/nodes`, ...how });
  running = state.directory;
  const addresses = state.nodes.map(({ rpc }) => rpc);
  const { host, port } = addressOf(addresses[0] ?? "");
  const run = (script: string, ...words: string[]) => runScript(script, ["-h", host, "-p", String(port), ...words]);
  const session = await connect({ addresses });
  const importing = { ours: () => run("import-csv.sh", large), theirs: () => sendTablets(session) };
  const exporting = {
    ours: () => run("export-csv.sh", "-td", directory, "-q", QUERY),
    theirs: () => run("start-cli.sh", "-e", QUERY, "--format", "csv", "--output", `${directory}/shell.csv`),
  };
  const smallImport = await run("import-csv.sh", small);
  const smallExport = await exporting.ours();
  const imports: Pair<Cost>[] = [];
  const exports: Pair<Cost>[] = [];
  for (let turn = 0; turn < Number(args.turns); turn++) {
    const written = await runBoth(turn, importing, async (write) => {
      await session.execute("DELETE STORAGE GROUP root.csv");
      return write();
    });
    imports.push(written);
    exports.push(await runBoth(turn, exporting, (read) => read()));
  }
  await session.close();
  printTable([
    [`${ROWS} rows of ${NAMES.length} values, ${short(statSync(large).size / 1e6)} MB`, "min / median / max"],
    ["import, rows/s", rangeText(imports.map(({ ours }) => ROWS / ours.seconds))],
    ["import rate, relative to tablets", rangeText(imports.map(({ ours, theirs }) => theirs.seconds / ours.seconds))],
    [
      "import peak memory, relative to 1/10 of the rows",
      rangeText(imports.map(({ ours }) => ours.mostMb / smallImport.mostMb)),
    ],
    ["export time, relative to the shell", rangeText(exports.map(({ ours, theirs }) => ours.seconds / theirs.seconds))],
    [
      "export peak memory, relative to 1/10 of the rows",
      rangeText(exports.map(({ ours }) => ours.mostMb / smallExport.mostMb)),
    ],
    ["machine load at the end", loadAverage()],
  ]);
}

printHeader();
await inRunDirectory(args.dir, measure, async () => {
  if (running !== undefined) await destroyCluster(running);
});
