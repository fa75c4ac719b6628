import { expect, it } from "vitest";
import { runScript } from "../../support/scripts.ts";
import {
  argumentsOf,
  expectEqualAnswers,
  hasInflux,
  type Pair,
  runImport,
  SCRIPT,
  startPair,
  throughProxy,
} from "./support.ts";

interface Table {
  readonly columns: string[];
  readonly values?: unknown[][];
}

/** Changes the tables of InfluxDB's responses, except for those of SELECT. */
async function withTables({ influx, ringtide }: Pair, change: (table: Table) => void): Promise<Pair> {
  const rewriteChunk = (line: string): string => {
    const chunk = JSON.parse(line) as { readonly results: readonly { readonly series?: readonly Table[] }[] };
    const tables = chunk.results[0]?.series ?? [];
    if (tables[0]?.columns[0] === "time") return line;
    for (const table of tables) change(table);
    return JSON.stringify(chunk);
  };
  const rewrite = (answer: string): string => answer.replaceAll(/.+/g, rewriteChunk);
  return { influx: await throughProxy(influx, () => false, rewrite), ringtide };
}

/** Of the tables that an import reads, only this one differs between the versions 1.6 and 1.12. */
function addWriteLimits({ columns, values = [] }: Table): void {
  if (!columns.includes("replicaN")) return;
  columns.splice(4, 0, "futureWriteLimit", "pastWriteLimit");
  for (const row of values) row.splice(4, 0, "0s", row[0] === "raw" ? "6h0m0s" : "0s");
}

it.skipIf(!hasInflux)("finds columns by name, as InfluxDB 1.12 requires", async () => {
  const pair = await startPair("newer");
  await pair.influx.series(`CREATE DATABASE newer; CREATE RETENTION POLICY raw ON newer DURATION INF REPLICATION 1 DEFAULT;
    CREATE CONTINUOUS QUERY hourly ON newer BEGIN SELECT mean(v) INTO autogen.m FROM m GROUP BY time(1h) END;
    CREATE USER reader WITH PASSWORD 'secret'; GRANT READ ON newer TO reader`);
  await pair.influx.write(["m v=1i 1000", "m v=1.5 1700000000000"]);
  const expected = await runImport(pair, ["--dry-run"]);

  const newer = await runImport(await withTables(pair, addWriteLimits), ["--dry-run"]);
  expect(newer.statements).toEqual(expected.statements);
  expect(newer.warnings).toEqual([expect.stringContaining("newer.raw: PAST LIMIT 6h is not copied")]);

  const renamed = await withTables(pair, ({ columns }) => {
    if (columns.includes("default")) columns[columns.indexOf("default")] = "other";
  });
  const { code, err } = await runScript(SCRIPT, argumentsOf(renamed));
  expect([code, err]).toEqual([1, expect.stringContaining("returned no column default")]);

  const shifted = await withTables(pair, ({ columns, values = [] }) => {
    for (const row of [columns, ...values]) row.unshift("unknown");
  });
  expect(await runImport(shifted)).toMatchObject({ statements: expected.statements, users: expected.users });
  await expectEqualAnswers(pair, "SELECT * FROM m");
  await pair.ringtide.series("DROP DATABASE newer");
});
