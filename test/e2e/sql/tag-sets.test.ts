import { connect, type Session } from "@ringtide/client";
import { hasCode } from "@ringtide/common";
import { eventually } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { sharedCluster } from "../../support/shared-cluster.ts";

/** Tests GROUP BY time() and ALIGN BY TAGS on three nodes, over the night in which Berlin's clocks go back. */

let addresses: string[];
let root: Session;
const CPU = "root.tagSets.cpu";
const DAYS = "time < 2024-10-29 GROUP BY time(1d)";

function as(user: string, password: string): Promise<Session> {
  return connect({ addresses, user, password, zone: "Europe/Berlin" });
}

/** Returns each row as text, with the day and hour of its time in UTC. */
async function read(sql: string, session = root): Promise<string[]> {
  const rows: string[] = [];
  for await (const { time, values } of await session.execute(sql, { consistency: "strong" })) {
    const hour = time === undefined ? [] : [new Date(Number(time)).toISOString().slice(8, 13)];
    rows.push([...hour, ...values.map(String)].join(" "));
  }
  return rows;
}

beforeAll(async () => {
  addresses = (await sharedCluster()).nodes.map(({ rpc }) => rpc);
  root = await as("root", "root");
  await eventually("the node knows tag sets", () =>
    read(`SELECT count(*) FROM ${CPU}.** GROUP BY time(1d)`).then(
      () => true,
      (error: unknown) => (hasCode(error, "UNSUPPORTED") ? false : Promise.reject(error)),
    ),
  );
  const rows = {
    "core:0.host:a": "(2024-10-26T12:00:00, 1.0), (2024-10-27T00:00:00, 2.0)",
    "core:1.host:a": "(2024-10-27T23:30:00, 4.0)",
    "core:0.host:b": "(2024-10-28T00:00:00, 8.0)",
  };
  for (const [device, values] of Object.entries(rows))
    await root.execute(`INSERT INTO ${CPU}.${device}(time, idle) VALUES ${values}`);
});

afterAll(() => root.close());

it("days start at midnight in the session's time zone, from the day of the first point", async () => {
  expect(await read(`SELECT sum(idle) FROM ${CPU}.** WHERE ${DAYS}, LEVEL = 1`)).toEqual([
    "25T22 1",
    "26T22 6",
    "27T23 8",
  ]);
});

it("each tag set has every window, and is filled from its own rows", async () => {
  expect(await read(`SELECT sum(idle) FROM ${CPU}.** WHERE ${DAYS} FILL(previous) ALIGN BY TAGS(host)`)).toEqual([
    ...["25T22 a 1", "26T22 a 6", "27T23 a 6"],
    ...["25T22 b null", "26T22 b null", "27T23 b 8"],
  ]);
});

it("the points of a tag set are interleaved, with their tags", async () => {
  const sql = `SELECT TAGS(core), idle FROM ${CPU}.** WHERE idle < 3 OR TAGS(core) = '1' ORDER BY TIME DESC LIMIT 2`;
  expect(await read(`${sql} ALIGN BY TAGS(host)`)).toEqual(["27T22 a 1 4", "26T22 a 0 2"]);
});

it("SELECT INTO writes the windows of GROUP BY time()", async () => {
  await root.execute(`SELECT max_value(idle) INTO root.tagSetsDaily.a(idle) FROM ${CPU}.core:0.host:a WHERE ${DAYS}`);
  expect(await read("SELECT idle FROM root.tagSetsDaily.a")).toEqual(["25T22 1", "26T22 2"]);
});

it("neither the sets nor the first window reveal series that a user may not read", async () => {
  await root.execute("CREATE USER setReader 'secret-enough'");
  await root.execute(`GRANT USER setReader PRIVILEGES READ_TIMESERIES ON ${CPU}.core:0.host:b`);
  const reader = await as("setReader", "secret-enough");
  onTestFinished(() => reader.close());
  const select = `SELECT sum(idle) FROM ${CPU}.** WHERE ${DAYS}`;
  expect(await read(select, reader)).toEqual(["27T23 8"]);
  expect(await read(`${select} ALIGN BY TAGS(host)`, reader)).toEqual(["27T23 b 8"]);
});
