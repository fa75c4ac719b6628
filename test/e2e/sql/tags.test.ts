import type { LocalClusterState } from "@ringtide/cli";
import { connect, type Session } from "@ringtide/client";
import { hasCode } from "@ringtide/common";
import { eventually } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { sharedCluster } from "../../support/shared-cluster.ts";

/** Tests tags in paths on three nodes, with the statements that need sessions. */

let state: LocalClusterState;
let root: Session;
const CPU = "root.pathTags.cpu";

function as(user: string, password: string): Promise<Session> {
  return connect({ addresses: [state.nodes[0]?.rpc ?? ""], user, password });
}

async function read(sql: string, session = root): Promise<string[]> {
  const rows: string[] = [];
  for await (const { values } of await session.execute(sql, { consistency: "strong" })) rows.push(values.join(" "));
  return rows;
}

beforeAll(async () => {
  state = await sharedCluster();
  root = await as("root", "root");
  await eventually("the node knows tags in paths", () =>
    read("SHOW TAG KEYS root.pathTags").then(
      () => true,
      (error: unknown) => (hasCode(error, "UNSUPPORTED") ? false : Promise.reject(error)),
    ),
  );
  for (const [at, device] of ["host:web1", "core:0.host:web1", '"host:10.0.0.7".region:eu'].entries())
    await root.execute(`INSERT INTO ${CPU}.${device}(time, idle) VALUES (${at}, ${at}.5), (10, 90.0)`);
});

afterAll(() => root.close());

it("groups by tags in paths, and filters each device by its own rows", async () => {
  expect(await read(`SELECT sum(idle) FROM ${CPU}.** WHERE idle < 50 GROUP BY TAGS(host)`)).toEqual([
    "10.0.0.7 2.5",
    "web1 2",
  ]);
});

it("SELECT INTO copies only the chosen series, with the tags in their paths", async () => {
  await root.execute(`SELECT idle INTO root.pathTagsCopy.::(::) FROM ${CPU}.** WHERE TAGS(host) = 'web1'`);
  expect(await read("SHOW TAG KEYS root.pathTagsCopy")).toEqual(["core", "host"]);
  expect(await read("SELECT count(idle) FROM root.pathTagsCopy.** GROUP BY TAGS(host)")).toEqual(["web1 4"]);
});

it("a continuous query reads only the chosen series", async () => {
  const body = `SELECT idle INTO root.pathTagsRuns.::(::) FROM ${CPU}.** WHERE TAGS(region) = 'eu'`;
  await root.execute(`CREATE CQ byTag RESAMPLE EVERY 1s RANGE 1h BEGIN ${body} END`);
  onTestFinished(async () => void (await root.execute("DROP CQ byTag")));
  for (const device of ["host:a.region:us", "host:b.region:eu"])
    await root.execute(`INSERT INTO ${CPU}.${device}(time, idle) VALUES (now(), 70.0)`);
  const hosts = () => read("SHOW TAG VALUES root.pathTagsRuns WITH KEY = host");
  await eventually("a run has written", async () => (await hosts()).length > 0);
  expect(await hosts()).toEqual(["b"]);
});

it("a user learns only the tags of series that they may read", async () => {
  await root.execute("CREATE USER tagReader 'secret-enough'");
  await root.execute(`GRANT USER tagReader PRIVILEGES READ_TIMESERIES ON ${CPU}.host:web1`);
  const reader = await as("tagReader", "secret-enough");
  onTestFinished(() => reader.close());
  expect(await read("SHOW TAG KEYS", reader)).toEqual(["host"]);
  expect(await read(`SHOW TAG VALUES ${CPU} WITH KEY = host`, reader)).toEqual(["web1"]);
  expect(await read(`SELECT idle FROM ${CPU}.** WHERE TAGS(region) = 'eu'`, reader)).toEqual([]);
});
