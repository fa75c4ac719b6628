import { connect, type Session } from "@ringtide/client";
import { afterAll, beforeAll, expect, it } from "vitest";
import { rpcAddresses } from "../../support/cluster.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";
import { basic } from "../http/support.ts";
import { InfluxClient } from "./support.ts";

/** Every name that the user may not see contains "secret". */

const PASSWORD = "correct-horse-42";
let session: Session;
let root: InfluxClient;
let ann: InfluxClient;

async function sql(...statements: readonly string[]): Promise<void> {
  for (const statement of statements) await (await session.execute(statement)).toArray();
}

beforeAll(async () => {
  const cluster = await sharedCluster();
  // Privileges change through the node that answers the queries.
  session = await connect({ addresses: rpcAddresses(cluster).slice(0, 1) });
  root = new InfluxClient(cluster, "db");
  ann = new InfluxClient(cluster, "db", basic("ann", PASSWORD));
  await root.write([
    "cpu,host=a idle=1,v=1 1",
    'cpu,host=secret,secret_key=x idle=2,secret_field=2,v="text" 1',
    "cpu secret_field=3 1",
    "mem,host=a used=1,secret_field=1 1",
    "net,host=gone sent_gone=1 1",
    "secret_measurement,host=a idle=1 1",
  ]);
  await root.write("cpu,host=secret idle=1 1", { rp: "secret_policy" });
  await root.write("cpu,host=secret idle=1 1", { db: "secret_database" });
  await sql(
    `CREATE USER ann '${PASSWORD}'`,
    ...["cpu.host:a", "mem.host:a.used", "net"].map(
      (path) => `GRANT USER ann PRIVILEGES READ_TIMESERIES ON root.db.${path}`,
    ),
  );
});
afterAll(() => session.close());

const LISTINGS = [
  "SHOW DATABASES",
  "SHOW RETENTION POLICIES",
  "SHOW MEASUREMENTS",
  "SHOW MEASUREMENTS WHERE host =~ /./",
  "SHOW SERIES",
  "SHOW SERIES FROM /./ WHERE host != ''",
  "SHOW TAG KEYS",
  "SHOW TAG KEYS FROM cpu WHERE host =~ /./",
  "SHOW TAG VALUES WITH KEY = host",
  "SHOW TAG VALUES FROM cpu WITH KEY =~ /./",
  "SHOW FIELD KEYS",
  "SHOW FIELD KEYS FROM mem",
  "SHOW TAG VALUES WITH KEY = host WHERE time >= 0",
  "SHOW SERIES WHERE _name =~ /./",
  "SHOW SERIES EXACT CARDINALITY",
  "SHOW MEASUREMENT CARDINALITY GROUP BY *",
  "SELECT * FROM mem",
  "SELECT * FROM /^(mem|net|s.*)$/",
  "SELECT /e/ FROM cpu",
  "SELECT count(/^[is]/) FROM cpu",
  "SELECT idle FROM cpu GROUP BY *",
  "SELECT mean(idle) FROM cpu GROUP BY host",
  "SELECT idle FROM cpu GROUP BY /./",
  "SELECT * FROM (SELECT * FROM mem)",
];

it.each(LISTINGS)("%s shows only what the user may read", async (q) => {
  // Root asks first, so that its answer is in every cache.
  expect(JSON.stringify(await root.series(q))).toContain("secret");
  const series = await ann.series(q);
  expect(series.flatMap(({ values = [] }) => values)).not.toEqual([]);
  expect(JSON.stringify(series)).not.toContain("secret");
});

it.each(["SHOW DATABASES", "SHOW RETENTION POLICIES"])("%s warns that some may be hidden", async (q) => {
  expect((await ann.ask(q)).text).toContain("limited to what user ann may read");
  expect((await root.ask(q)).results[0]?.messages).toBeUndefined();
});

it("counts only the series that the user may read", async () => {
  expect(await ann.rows("SHOW SERIES CARDINALITY")).toEqual([[(await ann.rows("SHOW SERIES")).length]]);
});

it("answers the same for a hidden name as for one that does not exist", async () => {
  const statements = [
    "SELECT idle FROM NAME_measurement",
    "SELECT idle, NAME_field FROM cpu",
    "SELECT idle FROM cpu WHERE NAME_key = 'x'",
    "SELECT idle FROM cpu GROUP BY NAME_key",
    "SELECT idle FROM NAME_policy.cpu",
    "SELECT idle FROM NAME_database..cpu",
    "SHOW MEASUREMENTS WHERE host = 'NAME'",
    "SHOW MEASUREMENTS WHERE host != 'NAME'",
    "SHOW FIELD KEYS FROM NAME_policy.cpu",
    ...["RETENTION POLICIES", "MEASUREMENTS", "SERIES", "SERIES CARDINALITY", "TAG KEYS"].map(
      (what) => `SHOW ${what} ON NAME_database`,
    ),
  ];
  for (const q of statements) {
    await root.ask(q.replace("NAME", "secret"));
    const [hidden, absent] = [await ann.ask(q.replace("NAME", "secret")), await ann.ask(q.replace("NAME", "absent"))];
    expect([hidden.status, hidden.text.replaceAll("secret", "absent")], q).toEqual([absent.status, absent.text]);
  }
  expect(await ann.ask("SHOW SERIES ON secret_database")).toMatchObject({ status: 403 });
});

it("does not report the type that a field has in a hidden series", async () => {
  expect((await root.ask("SELECT mean(v) FROM cpu")).results[0]?.messages?.[0]?.text).toContain("secret");
  expect((await ann.ask("SELECT mean(v) FROM cpu")).results[0]?.messages).toEqual([
    { level: "warning", text: "the result is limited to what user ann may read; there may be more" },
  ]);
  expect(await ann.rows("SELECT mean(v) FROM cpu")).toEqual([[0, 1]]);
  expect(await ann.rows("SELECT * FROM cpu")).toEqual([[1, "a", 1, 1]]);
});

it("shows nothing of a measurement right after a REVOKE", async () => {
  const statements = [
    "SELECT sent_gone, host FROM net",
    "SELECT * FROM net",
    "SELECT * FROM /./",
    "SHOW SERIES",
    "SHOW TAG VALUES WITH KEY = host",
    "SHOW FIELD KEYS",
  ];
  for (const q of statements) expect((await ann.ask(q)).text, q).toContain("gone");
  await sql("REVOKE USER ann PRIVILEGES READ_TIMESERIES ON root.db.net");
  for (const q of statements) {
    const { text, error } = await ann.ask(q);
    expect([text.includes("gone"), error], q).toEqual([false, undefined]);
  }
});
