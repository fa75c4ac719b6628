import { Session as Inspector } from "node:inspector/promises";
import { join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { tabletFromArrays } from "@ringtide/client";
import { SimCluster } from "@ringtide/testkit";

/*
 * Lists the source files that a tablet insert and a GROUP BY query pass through, from the client to the disks of three
 * simulated nodes and back. A file is listed if one of its functions runs for the request but not in an idle cluster.
 */

const PACKAGES = join(import.meta.dirname, "../packages");
const ROWS = 1000;
const QUERY = "SELECT avg(a), max_value(a) FROM root.g.d GROUP BY ([0, 10000), 1000ms)";

/** Names of the functions that ran, by file. */
type Ran = ReadonlyMap<string, ReadonlySet<string>>;

const inspector = new Inspector();
inspector.connect();
await inspector.post("Profiler.enable");
await inspector.post("Profiler.startPreciseCoverage", { callCount: true, detailed: false });

/** Returns the functions that ran since the previous call. */
async function ranSince(): Promise<Ran> {
  const { result } = await inspector.post("Profiler.takePreciseCoverage");
  const ran = new Map<string, Set<string>>();
  for (const { url, functions } of result) {
    const path = url.startsWith("file:") ? relative(PACKAGES, fileURLToPath(url)) : "..";
    if (path.startsWith("..") || path.startsWith("testkit") || path.includes("generated")) continue;
    const names = functions.flatMap(({ functionName, ranges: [range] }) =>
      // V8 reports a module's top level as an unnamed function at offset 0.
      range === undefined || range.count === 0 || (functionName === "" && range.startOffset === 0)
        ? []
        : [`${functionName} ${range.startOffset}`],
    );
    if (names.length > 0) ran.set(path, new Set(names));
  }
  return ran;
}

const cluster = new SimCluster({ seed: 1 });
await cluster.form();
const { session } = await cluster.runFor(cluster.connect(), 10_000);
let writtenRows = 0;

async function write(): Promise<void> {
  const rows = Array.from({ length: ROWS }, (_, i) => i);
  const times = rows.map((row) => writtenRows + row);
  writtenRows += ROWS;
  const columns = [{ name: "a", type: "DOUBLE", values: rows.map((row) => row / 7) }] as const;
  await cluster.runFor(session.insert(tabletFromArrays({ device: "root.g.d", times, columns })), 5000);
  // Give the followers time to apply the entry.
  await cluster.run(100);
}

async function query(): Promise<void> {
  const rows: unknown[] = [];
  const read = async () => {
    for await (const row of await session.execute(QUERY)) rows.push(row);
  };
  await cluster.runFor(read(), 5000);
}

async function show(what: string, request: () => Promise<void>, idle: Ran): Promise<void> {
  await ranSince();
  await request();
  const files = Array.from(await ranSince())
    .filter(([path, names]) => Array.from(names).some((name) => idle.get(path)?.has(name) !== true))
    .map(([path]) => path)
    .sort();
  process.stdout.write(`${what}: ${files.length} files\n${files.map((path) => `  ${path}\n`).join("")}`);
}

// The first requests also create the series and open connections.
for (const request of [write, write, query, query]) await request();
await ranSince();
await cluster.run(3000);
const idle = await ranSince();
await show("a tablet", write, idle);
await show("a GROUP BY query", query, idle);
process.exit(0);
