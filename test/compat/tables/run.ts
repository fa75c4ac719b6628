/* Runs PostgreSQL's clients against `ringtide tables` of the installed package. Arguments select clients by name. */
import { deepStrictEqual, doesNotMatch, match, rejects, strictEqual } from "node:assert";
import { execFile } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { atExit } from "../../robustness/support/at-exit.ts";
import { PROJECT } from "../../support/scripts.ts";
import { ENDLESS, JOIN, type Site, startSite } from "./site.ts";

const HERE = import.meta.dirname;
const JDBC_DRIVER = "/usr/share/java/postgresql.jar";

const run = promisify(execFile);
const directory = mkdtempSync(join(tmpdir(), "ringtide-clients-"));
atExit(() => rmSync(directory, { recursive: true, force: true }));
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(1));

function runClient({ env }: Site, command: string, ...args: string[]) {
  const own = { PATH: process.env["PATH"], HOME: directory, LANG: "C.UTF-8", ...env };
  return run(command, args, { env: own, timeout: 3 * HANG_LIMIT_MS });
}

/** Returns the command of the installed package. */
async function install(): Promise<string> {
  const script = 'npm pack --pack-destination "$1" && npm install --global --prefix "$1" "$1"/ringtide-*.tgz';
  await run("sh", ["-c", script, "sh", directory], { cwd: PROJECT });
  return join(directory, "bin/ringtide");
}

/** Returns an interpreter that has these requirements. Superset needs older libraries than the other clients. */
async function pythonFor(kit: "drivers" | "superset"): Promise<string> {
  const given = process.env[`PYTHON_${kit.toUpperCase()}`];
  if (given !== undefined) return given;
  const environment = join(PROJECT, `node_modules/.cache/compat/tables-${kit}`);
  const python = join(environment, "bin/python");
  if (!existsSync(python)) await run("python3", ["-m", "venv", environment]);
  await run(python, ["-m", "pip", "install", "--quiet", "--requirement", `${HERE}/requirements-${kit}.txt`]);
  return python;
}

async function checkPsql(site: Site): Promise<void> {
  const psql = async (command: string): Promise<string> => (await runClient(site, "psql", "-XAtc", command)).stdout;
  strictEqual(await psql(JOIN), "Acme|240|15.5\nBorg|120|30.5\n");
  strictEqual(await psql(`\\copy (${JOIN}) TO STDOUT CSV HEADER`), "maker,n,flow\nAcme,240,15.5\nBorg,120,30.5\n");
  match(await psql("\\conninfo"), /TLS/);
  match(await psql("\\l"), /^ringtide\|/m);
  match(await psql("\\dt"), /^plant\|pumps\|table/m);
  doesNotMatch(await psql("\\dt *.*"), /secret|wages/);
  match(await psql("\\d+ plant.pumps"), /^flow\|double precision/m);
  await rejects(runClient(site, "psql", "-X", "password=wrong", "-c", JOIN), /FATAL.*password/);
  const endless = runClient(site, "psql", "-X", "-v", "VERBOSITY=sqlstate", "--echo-queries", "-c", ENDLESS);
  endless.child.stdout?.once("data", () => {
    const timer = setInterval(() => endless.child.kill("SIGINT") || clearInterval(timer), 1000);
  });
  await rejects(endless, /ERROR: +57014/);
}

async function checkPg({ tables, env }: Site): Promise<void> {
  const ssl = { ca: readFileSync(env["PGSSLROOTCERT"] ?? ""), host: env["PGHOST"] };
  const client = await tables.connect({ user: env["PGUSER"], password: env["PGPASSWORD"], ssl });
  deepStrictEqual((await client.query(JOIN)).rows, [
    { maker: "Acme", n: "240", flow: 15.5 },
    { maker: "Borg", n: "120", flow: 30.5 },
  ]);
  const time = new Date("2025-01-01T00:01:00Z");
  const result = await client.query("SELECT time, flow FROM pumps WHERE pump = ANY($1) AND time = $2", [["p1"], time]);
  deepStrictEqual(result.rows, [{ time, flow: 11 }]);
}

type Check = (site: Site) => Promise<unknown>;

function driver(name: string): Check {
  return async (site) => runClient(site, await pythonFor("drivers"), `${HERE}/drivers.py`, name);
}

const CLIENTS: Readonly<Record<string, Check>> = {
  psql: checkPsql,
  pg: checkPg,
  psycopg2: driver("psycopg2"),
  psycopg3: driver("psycopg3"),
  asyncpg: driver("asyncpg"),
  sqlalchemy: driver("sqlalchemy"),
  polars: driver("polars"),
  adbc: driver("adbc"),
  odbc: driver("odbc"),
  jdbc: (site) => runClient(site, "java", "-XX:TieredStopAtLevel=1", "-cp", JDBC_DRIVER, `${HERE}/Jdbc.java`),
  superset: async (site) => runClient(site, await pythonFor("superset"), `${HERE}/charts.py`),
};

const names = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(CLIENTS);
if (!names.every((name) => name in CLIENTS)) throw new Error(`the clients are: ${Object.keys(CLIENTS).join(", ")}`);
process.env["RINGTIDE_COMMAND"] ??= await install();
const site = await startSite(join(directory, "certs"));
for (const name of names) {
  try {
    await CLIENTS[name]?.(site);
    console.log(`ok      ${name}`);
  } catch (error) {
    console.log(`FAILED  ${name}: ${(error as Error).message.slice(-3000)}`);
    process.exitCode = 1;
  }
}
await site.tables.stop();
