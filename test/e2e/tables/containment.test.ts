import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect } from "node:net";
import { amount, eventually } from "@ringtide/testkit/testing";
import type pg from "pg";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { rpcAddresses } from "../../support/cluster.ts";
import { childrenOf, isRunning } from "./processes.ts";
import { type Gateway, startGateway, startTables, type Tables, textRows } from "./support.ts";

const COUNT = "SELECT count(*) FROM plant.pumps";
const ENDLESS = "SELECT max(hash(i, flow) % 7) FROM plant.pumps, range(1000000000000000) r(i)";
const LOG_ROWS = 60_000;

let tables: Tables;
let client: pg.Client;

beforeAll(async () => {
  tables = await startTables({
    flags: ["--max-engines", "2", "--engine-memory", "256MiB", "--max-scan-rows", "100000"],
    files: { "broken.csv": 'a,b\n1,2\n3,"4\n', "assets.csv": "pump\np1\n" },
  });
  await tables.write("plant", "pumps,pump=p1 flow=1 1000\npumps,pump=p2 flow=2 1000");
  await tables.write("wide", `m ${Array.from({ length: 1601 }, (_, i) => `f${i}=1`).join()} 1000`);
  const lines = Array.from({ length: LOG_ROWS }, (_, i) => `log line="${`${i}`.padEnd(500, "x")}" ${i}`);
  await tables.write("big", lines.join("\n"));
  await tables.session.execute("CREATE USER ann 'a long password'");
  client = await tables.connect();
});
afterAll(() => tables.stop());

async function gatewayWith(...flags: string[]): Promise<Gateway> {
  const gateway = await startGateway(rpcAddresses(tables.cluster), { flags });
  onTestFinished(() => gateway.stop());
  return gateway;
}

async function expectError(work: Promise<unknown>, code: string, text = ""): Promise<void> {
  const error = await work.then(
    () => undefined,
    (thrown: pg.DatabaseError) => `${thrown.code} ${thrown.message} ${thrown.hint} at ${thrown.position}`,
  );
  expect(error).toMatch(new RegExp(`^${code} `));
  expect(error).toContain(text);
}

async function isScanning(): Promise<boolean> {
  const queries = await Array.fromAsync((await tables.session.execute("SHOW QUERY PROCESSLIST")).objects());
  return queries.some((query) => Object.values(query).some((value) => `${value}`.includes("root.big")));
}

/** Leaves a statement running, with its engine and its query in the cluster. */
async function openCursor(gateway: Gateway): Promise<pg.Client> {
  const reader = await gateway.connect();
  await reader.query("BEGIN; DECLARE c CURSOR FOR SELECT line FROM big.log; FETCH 1 FROM c");
  return reader;
}

test.each([
  ["SELECT 1; SELECT flow FROM plant.pumps WHERE )", "42601", "at 46"],
  ["SELECT * FROM ringtide('SELECT FROM')", "42601", ""],
  ["SELECT * FROM plant.fans", "42P01", "plant.fans"],
  ["SELECT * FROM root.plant.pumps", "42P01", "ringtide('"],
  ["DELETE FROM plant.pumps", "25006", "/sql"],
  ["CREATE TABLE t (a int)", "25006", "/sql"],
  ["SELECT * FROM read_csv('assets.csv')", "0A000", "read_csv"],
  ["ATTACH 'other.db'", "0A000", "ATTACH"],
  ["SELECT * FROM pg_class, plant.pumps", "0A000", "catalog"],
  ["SELECT set_config('TimeZone', pump, false) FROM plant.pumps", "0A000", "set_config"],
  ["SELECT * FROM wide.m", "54011", "ringtide('"],
  ["SELECT * FROM files.broken", "22P04", "broken.csv"],
  ["SELECT * FROM files.broken", "22P04", "line 3"],
  ["SELECT count(*) FROM big.log a JOIN big.log b USING (time)", "54000", "--max-scan-rows"],
  ["SELECT len(list(i)) FROM plant.pumps, range(1000000000) r(i)", "53200", "--engine-memory"],
  ["SELECT md5(repeat(pump, 500000000)) FROM plant.pumps", "53200", "--engine-memory"],
])("%s fails with %s, and the connection stays usable", async (sql, code, text) => {
  await expectError(client.query(sql), code, text);
  expect(await textRows(client, `${COUNT} JOIN files.assets USING (pump)`)).toEqual([["1"]]);
});

test("a login needs the right password and database, and a table needs a privilege", async () => {
  await expectError(tables.connect({ user: "ann", password: "wrong" }), "28P01");
  await expectError(tables.connect({ database: "plant" }), "3D000", "ringtide");
  const ann = await tables.connect({ user: "ann", password: "a long password" });
  await expectError(ann.query(COUNT), "42P01");
  await tables.session.execute("ALTER USER ann SET PASSWORD 'another long password'");
  await expectError(ann.query(COUNT), "28000");
});

test("a message above 1 MiB or a malformed one closes the connection", async () => {
  await expectError((await tables.connect()).query(`SELECT '${"x".repeat(2 ** 20)}'`), "08P01");
  const socket = connect(tables.port, "127.0.0.1");
  socket.write(Buffer.from([0, 0, 0, 1, 0, 0, 0, 0]));
  expect(`${await once(socket, "data")}`).toContain("08P01");
  await once(socket, "close");
});

test("the limits on connections and time name their flags", async () => {
  const gateway = await gatewayWith("--max-connections", "1", "--timeout", "500");
  const only = await gateway.connect();
  await expectError(gateway.connect(), "53300", "--max-connections");
  await expectError(only.query(ENDLESS), "57014", "--timeout");
});

test("endless statements on all engines fail only themselves", async () => {
  const stuck = await Promise.all([tables.connect(), tables.connect(), tables.connect()]);
  await Promise.all(stuck.map((one) => one.query("SET statement_timeout = 2000")));
  const failures = stuck.map((one) => expectError(one.query(ENDLESS), "57014"));
  expect(await textRows(client, COUNT)).toEqual([["2"]]);
  await Promise.all(failures);
  for (const one of stuck) {
    await one.query("RESET statement_timeout");
    expect(await textRows(one, COUNT)).toEqual([["2"]]);
  }
});

test("a client that leaves ends its query in the cluster", async () => {
  const reader = await openCursor(tables);
  expect(await isScanning()).toBe(true);
  await reader.end();
  await eventually("the scan ends", async () => !(await isScanning()));
});

test("if idle cursors hold all engines, the one that is idle longest gives way to a statement", async () => {
  const first = await openCursor(tables);
  const second = await openCursor(tables);
  expect(await textRows(client, COUNT)).toEqual([["2"]]);
  await expectError(first.query("FETCH ALL FROM c"), "57014", "--max-engines");
  expect((await second.query("FETCH ALL FROM c")).rowCount).toBe(LOG_ROWS - 1);
});

test("a killed engine fails only its statement", async () => {
  const gateway = await gatewayWith();
  const first = await openCursor(gateway);
  const [pid] = childrenOf(gateway.pid, "engine") as [number];
  const second = await openCursor(gateway);
  if (process.platform === "linux") expect(readFileSync(`/proc/${pid}/environ`, "utf8")).toBe("");
  process.kill(pid, "SIGKILL");
  await expectError(first.query("FETCH ALL FROM c"), "58000");
  expect((await second.query("FETCH ALL FROM c")).rowCount).toBe(LOG_ROWS - 1);
  await first.query("ROLLBACK");
  expect(await textRows(first, COUNT)).toEqual([["2"]]);
});

test("busy and idle engines end when the gateway is killed", async () => {
  const gateway = await gatewayWith();
  const [busy, other] = await Promise.all([gateway.connect(), gateway.connect()]);
  await busy.query(COUNT);
  const failure = expect(busy.query(ENDLESS)).rejects.toThrow();
  await eventually("a second engine runs", async () => {
    await other.query(COUNT);
    return childrenOf(gateway.pid, "engine").length === 2;
  });
  const engines = childrenOf(gateway.pid, "engine");
  process.kill(gateway.pid, "SIGKILL");
  await failure;
  await eventually("the engines end", () => !engines.some(isRunning));
});

const STATEMENTS = amount(200, 10_000);

test(`${STATEMENTS} prepared statements on 20 connections finish`, async () => {
  const run = async (): Promise<void> => {
    const own = await tables.connect();
    for (let i = 0; i < STATEMENTS / 20; i++) {
      const flow = 1 + (i % 2);
      const query = { name: `s${i}`, text: "SELECT flow FROM plant.pumps WHERE pump = $1", values: [`p${flow}`] };
      expect((await own.query(query)).rows).toEqual([{ flow }]);
    }
    await own.end();
  };
  await Promise.all(Array.from({ length: 20 }, run));
});

test("more time zones than engines take turns", async () => {
  const hourIn = async (zone: string): Promise<unknown> => {
    const own = await tables.connect({ options: `-c TimeZone=${zone}` });
    return (await textRows(own, "SELECT extract(hour FROM time)::int FROM plant.pumps LIMIT 1"))[0]?.[0];
  };
  expect(await Promise.all(["UTC", "Europe/Berlin", "Asia/Tokyo"].map(hourIn))).toEqual(["0", "1", "9"]);
  await eventually("two engines remain", () => childrenOf(tables.pid, "engine").length === 2);
});

test("losing the cluster is an error, not a shorter result", async () => {
  const reader = await openCursor(tables);
  for (const { pid } of tables.cluster.nodes) process.kill(pid as number, "SIGKILL");
  await expectError(reader.query("FETCH ALL FROM c"), "58000");
  await expectError(tables.connect(), "58000");
});
