import type { LocalClusterState } from "@ringtide/cli";
import { connect, type Session } from "@ringtide/client";
import { hasCode } from "@ringtide/common";
import { eventually } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { IotdbClient } from "../../support/iotdb-client.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";
import { basic, send, urlOf } from "../http/support.ts";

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

it.each([undefined, "V_0_13", "V_1_0"])("an IoTDB client of version %s chooses series by tag", async (version) => {
  const client = await IotdbClient.connect(state.nodes[0]?.iotdb ?? "", version);
  onTestFinished(() => client.close());
  const { columns } = await client.execute(`SELECT idle FROM ${CPU}.** WHERE TAGS(core) = '0'`);
  expect(columns?.map((name) => name.replaceAll("`", ""))).toEqual([`${CPU}.core:0.host:web1.idle`]);
});

it("Grafana lists the values of a tag, and a panel keeps both its tags and its time range", async () => {
  const ask = async (route: string, body: object): Promise<unknown> =>
    JSON.parse((await send(`${urlOf(state)}/grafana/v1/${route}`, JSON.stringify(body), basic("root", "root"))).text);
  expect(await ask("variable", { sql: `SHOW TAG VALUES ${CPU} WITH KEY = host` })).toEqual(["10.0.0.7", "web1"]);
  const panel = { expression: ["idle"], prefix_path: [`${CPU}.**`], start_time: 0, end_time: 9 };
  expect(await ask("query/expression", { ...panel, condition: "TAGS(region) = 'eu'" })).toMatchObject({
    expressions: [`${CPU}.\`host:10.0.0.7\`.\`region:eu\`.idle`],
    timestamps: [2],
    values: [[2.5]],
  });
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
