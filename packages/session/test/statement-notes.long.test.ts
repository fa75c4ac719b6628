import { beforeAll, expect, it } from "vitest";
import { backingUp } from "../../../test/support/backing-up.ts";

let at: Awaited<ReturnType<typeof backingUp>>;

beforeAll(async () => {
  at = await backingUp({ nodes: 1 });
  await at.sql("INSERT INTO root.raw.d(time, s) VALUES (1000, 1), (2000, 3)");
});

async function notesOf(sql: string): Promise<readonly string[]> {
  const { session } = await at.during(at.cluster.connect());
  return (await at.during(session.execute(sql))).notes;
}

it("a database that asks for more replicas than the cluster keeps gets a warning", async () => {
  const warning = [expect.stringMatching(/^warning: DATA_REPLICATION_FACTOR has no effect.* 1 replica\b/)];
  expect(await notesOf("CREATE DATABASE root.three WITH DATA_REPLICATION_FACTOR=3")).toEqual(warning);
  expect(await notesOf("CREATE DATABASE root.one WITH DATA_REPLICATION_FACTOR=1")).toEqual([]);
  expect(await notesOf("ALTER DATABASE root.one WITH DATA_REPLICATION_FACTOR=2")).toEqual(warning);
});

it.each([
  ["WHERE time >= 1000 AND time < 3000", [expect.stringMatching(/^hint: .* at time 0.*GROUP BY/)]],
  ["WHERE time >= 1000 AND time < 3000 GROUP BY time(2s)", []],
  ["WHERE time > 5000", []],
  ["WHERE s > 0", []],
])("SELECT INTO has a hint only if it stores the aggregate of a period at time 0: %s", async (clauses, notes) => {
  expect(await notesOf(`SELECT avg(s) INTO root.means.d(s) FROM root.raw.d ${clauses}`)).toEqual(notes);
});
