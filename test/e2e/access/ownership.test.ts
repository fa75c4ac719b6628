/** DROP USER and REASSIGN OWNED on the ports of other protocols. */
import type { LocalClusterState } from "@ringtide/cli";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { IotdbClient } from "../../support/iotdb-client.ts";
import { basic, send, urlOf } from "../http/support.ts";

const QUERY = "CREATE CONTINUOUS QUERY means ON plant BEGIN SELECT mean(t) INTO hourly FROM oven GROUP BY time(1h) END";
const REFUSAL = "dropping user ann would stop continuous query plant.means";

let cluster: LocalClusterState;

const sql = async (text: string, headers = {}) => (await send(`${urlOf(cluster)}/sql`, text, headers)).text;
const influx = async (text: string, headers = {}) =>
  (await send(`${urlOf(cluster)}/query?q=${encodeURIComponent(text)}`, "", headers)).text;

beforeAll(async () => {
  cluster = await startTestCluster({ nodes: 1 });
  await influx("CREATE DATABASE plant");
  for (const user of ["ann", "ben"]) {
    await influx(`CREATE USER ${user} WITH PASSWORD 'secret'; GRANT ALL ON plant TO ${user}`);
    await sql(`GRANT USER ${user} PRIVILEGES CREATE_CONTINUOUS_QUERY ON root`);
  }
  expect(await influx(QUERY, basic("ann", "secret"))).not.toContain("error");
});

afterAll(() => endTestCluster(cluster));

it("every port refuses to drop the owner of a query, and IoTDB clients can reassign it", async () => {
  expect(await influx("DROP USER ann")).toContain(REFUSAL);
  expect(await sql("DROP USER ann", { "ringtide-console": "1" })).toContain(REFUSAL);
  const client = await IotdbClient.connect(cluster.nodes[0]?.iotdb ?? "", "V_0_13");
  onTestFinished(() => client.close());
  expect(JSON.stringify((await client.execute("DROP USER ann")).status)).toContain(REFUSAL);
  for (const statement of ["REASSIGN OWNED BY ann TO ben", "DROP USER ann"])
    expect((await client.execute(statement)).status).toMatchObject({ code: 200 });
});

it("a query that returns with its database can be reassigned, if its owner was dropped meanwhile", async () => {
  await influx("DROP DATABASE plant; DROP USER ben");
  const [id] = (await send(`${urlOf(cluster)}/sql?format=csv`, "SHOW DELETIONS")).text.split("\n")[1]?.split(",") ?? [];
  expect(await sql(`UNDO DELETION ${id}`)).not.toContain('"error"');
  expect(await sql("SHOW CONTINUOUS QUERIES")).toContain("its creator ben was dropped");
  await sql("REASSIGN OWNED BY ben TO root");
  expect(await sql("SHOW CONTINUOUS QUERIES")).toContain(",root,active,");
});
