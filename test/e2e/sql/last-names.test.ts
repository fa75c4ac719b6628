import { connect, type Session } from "@ringtide/client";
import { hasBytes } from "@ringtide/tsfile";
import { expect, it, onTestFinished } from "vitest";
import { NO_TIMEOUTS, rpcAddresses } from "../../support/cluster.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";

/** Sessions and nodes cache the series names of SELECT LAST. The cache must never affect a result. */

const LAST = "SELECT LAST * FROM root.**";

const CHANGES = [
  "INSERT INTO root.a.d1(time, s) VALUES (2, 0.30000000000000004)",
  "CREATE TIMESERIES root.a.d2.empty FLOAT",
  "INSERT INTO root.a.d2(time, empty) VALUES (-3, 0.1)",
  "DELETE TIMESERIES root.a.d1.s",
  "CREATE TIMESERIES root.a.d1.s DATE",
  "INSERT INTO root.a.d1(time, s) VALUES (4, '2026-12-31')",
  "ALTER TIMESERIES root.a.d2.s UPSERT ALIAS=nick",
  "GRANT USER ann PRIVILEGES READ_TIMESERIES ON root.b.d1.t",
  "FLUSH",
  "DELETE FROM root.b.d2.*",
  "REVOKE USER ann PRIVILEGES READ_TIMESERIES ON root.a",
  "SET TTL TO root.a 1000",
  "UNSET TTL TO root.a",
  "DELETE STORAGE GROUP root.a",
];

async function rowsOf(session: Session, sql: string) {
  return await (await session.execute(sql)).toArray();
}

it("sessions get the current last points, and only those that their users may read", async () => {
  const state = await sharedCluster();
  const sessions: Session[] = [];
  onTestFinished(async () => {
    await Promise.all(sessions.map((session) => session.close()));
  });
  const open = async (user: string, password: string) => {
    sessions.push(await connect({ addresses: rpcAddresses(state), user, password, ...NO_TIMEOUTS }));
    return sessions.at(-1) as Session;
  };
  const root = await open("root", "root");
  for (const device of ["root.a.d1", "root.a.d2", "root.a.d3", "root.b.d1", "root.b.d2"])
    await root.execute(`INSERT INTO ${device}(time, s, t, b) VALUES (1, 1.5, 'grün', true)`);
  await root.execute("CREATE USER ann 'secret'");
  await root.execute("GRANT USER ann PRIVILEGES READ_TIMESERIES ON root.a");
  const ann = await open("ann", "secret");
  expect(await rowsOf(ann, LAST)).toHaveLength(9);
  let asked = 0;
  for (const change of CHANGES) {
    await root.execute(change);
    for (const session of [root, ann, root, ann]) {
      // Bypass the cache: a new pattern has no cached names, and with LIMIT the node builds the rows itself.
      const fresh = `${LAST}, root.**.none${++asked} LIMIT 100`;
      expect(await rowsOf(session, LAST), change).toEqual(await rowsOf(session, fresh));
    }
  }
  const only = [{ time: 1, values: ["root.b.d1.t", "grün", "TEXT"] }];
  expect(await rowsOf(ann, LAST)).toEqual(only);
  for await (const { columns } of (await ann.execute(LAST)).batches())
    for (const column of columns) if (hasBytes(column)) column.values.bytes.fill(0);
  expect(await rowsOf(ann, LAST)).toEqual(only);
});
