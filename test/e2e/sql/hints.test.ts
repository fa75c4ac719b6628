/* Hints reach every place where a user enters a statement. `dashboards.test.ts` covers the console. */
import { readFileSync } from "node:fs";
import { connect, type Session } from "@ringtide/client";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { NO_TIMEOUTS, rpcAddresses } from "../../support/cluster.ts";
import { runScript } from "../../support/scripts.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";

const MACHINES = "root.hints.hall.*";
/** One hint precedes the rows. The other follows them, and is about a point that only a replica sees. */
const EMPTY = `SELECT max(temperature) FROM ${MACHINES} WHERE state = 'running'`;
const GLITCHED = `SELECT increase(glitched) FROM ${MACHINES} ALIGN BY DEVICE`;
const DIFFERENT_TIMES = /hint: temperature and state have points at different times/;
const GLITCH = /hint: .*root\.hints\.hall\.m1\.glitched.*consumption/;

let session: Session;
let addresses: readonly string[];
let sqlUrl: string;

beforeAll(async () => {
  const cluster = await sharedCluster();
  addresses = rpcAddresses(cluster);
  sqlUrl = `http://${cluster.nodes[0]?.http}/sql`;
  session = await connect({ addresses, ...NO_TIMEOUTS });
  const start = Date.now() - 60_000;
  const rows = [8120, 8121, 0, 8123, 8124].map((reading, at) => `(${start + at * 1000}, 80.5, 5.5, ${at}, ${reading})`);
  for (const device of ["root.hints.hall.m1", "root.hints.hall.m2"]) {
    await session.execute(`INSERT INTO ${device}(time, temperature, pressure, kwh, glitched) VALUES ${rows.join()}`);
    await session.execute(`INSERT INTO ${device}(time, state, open) VALUES (${start + 1}, 'running', true)`);
  }
});
afterAll(() => session.close());

async function hintsOf(sql: string): Promise<readonly string[]> {
  const result = await session.execute(sql);
  await result.toArray();
  const [, created] = /^CREATE ((?:ALERT|CONTINUOUS QUERY) \w+)/.exec(sql) ?? [];
  if (created !== undefined) await session.execute(`DROP ${created}`);
  expect(result.notes.join()).not.toMatch(/failed|could not/);
  return result.notes.filter((note) => note.startsWith("hint: "));
}

const alert = (condition: string): string =>
  `CREATE ALERT hinted ON ${MACHINES} WHEN ${condition} ${condition.includes(" OVER ") ? "" : "OVER 1h "}NOTIFY ops`;
const continuous = (item: string, from: string): string =>
  `CREATE CONTINUOUS QUERY hinted BEGIN SELECT ${item} INTO root.hints.hourly(x) FROM ${from} END`;
const pageOf = (name: string): string => readFileSync(new URL(`../../../docs/${name}.md`, import.meta.url), "utf8");

it.each([
  [EMPTY, DIFFERENT_TIMES],
  [GLITCHED, GLITCH],
])("the library, the shell and HTTP show the hint of %s", async (sql, hint) => {
  expect(await hintsOf(sql)).toEqual([expect.stringMatching(hint)]);
  expect((await runScript("start-cli.sh", ["-h", addresses.join(), "-e", sql])).err).toMatch(hint);
  const response = await fetch(`${sqlUrl}?format=json`, { method: "POST", body: sql });
  expect(response.headers.get("ringtide-notes")).toMatch(hint);
  expect(await response.text()).toMatch(hint);
});

it("HTTP ends a streamed result with the hints about its points", async () => {
  const body = GLITCHED.replace("ALIGN", "WHERE time > now() - 1h GROUP BY time(1s) ALIGN");
  const response = await fetch(`${sqlUrl}?format=json`, { method: "POST", body });
  expect(response.headers.get("ringtide-notes")).toBeNull();
  expect((await response.text()).trim().split("\n").at(-1)).toMatch(GLITCH);
});

it.each([
  [alert("increase(glitched) > 100"), GLITCH],
  [continuous("increase(glitched)", "root.hints.hall.m1 GROUP BY time(1h)"), GLITCH],
  [EMPTY.replace("FROM", "INTO root.hints.peaks(a, b) FROM"), DIFFERENT_TIMES],
  ["SELECT increase(glitched) INTO root.hints.totals(x) FROM root.hints.hall.m1", GLITCH],
])("a statement whose rows nobody sees gets a hint: %s", async (sql, hint) => {
  const hints = await hintsOf(sql);
  expect(hints).toEqual([expect.stringMatching(hint)]);
  const [, advised] = hints.join().split("write: ");
  if (advised !== undefined) expect(await hintsOf(advised)).toEqual([]);
});

it("a running continuous query reports a suspicious reset", async () => {
  const sql = continuous("increase(glitched)", "root.hints.hall.m1 GROUP BY time(1s)");
  await session.execute(sql.replace("hinted", "hinted_runs RESAMPLE EVERY 1s FOR 1h"));
  onTestFinished(async () => void (await session.execute("DROP CONTINUOUS QUERY hinted_runs")));
  const shown = async (): Promise<string> =>
    (await (await session.execute("SHOW CONTINUOUS QUERIES")).toArray()).map(({ values }) => values.join()).join();
  await expect.poll(shown).toMatch(/hint: .*m1\.glitched/);
});

it("the manual's alert conditions and the statements of the plant guide get no hint", async () => {
  const [, table = ""] = /Write after WHEN(.*?)\n\n/s.exec(pageOf("alerts")) ?? [];
  const alerts = Array.from(table.matchAll(/`([^`]*)` \|$/gm), ([, condition = ""]) => alert(condition));
  const guide = pageOf("plant").replaceAll("root.mqtt.hall1.oven", "root.hints.hall.m1").replaceAll("mqtt", "hints");
  const statements = guide.match(/^CREATE CONTINUOUS[^;]*|(?<=["'])SELECT [^"']*/gm) ?? [];
  expect(Math.min(alerts.length, statements.length)).toBeGreaterThanOrEqual(3);
  for (const sql of [...alerts, ...statements]) expect(await hintsOf(sql), sql).toEqual([]);
});
