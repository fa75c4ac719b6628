import { connect } from "@ringtide/client";
import { expect, it, onTestFinished } from "vitest";
import { startGateway, textRows } from "../e2e/tables/support.ts";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { NO_TIMEOUTS } from "../support/cluster.ts";
import { releasedNodes } from "./support/released-nodes.ts";
import { PREVIOUS } from "./support/releases.ts";

const FLAGS = ["--default_replica_num", "1"];
const LINES = "pumps,pump=p1 flow=1.5,rpm=10i 1000\npumps,pump=p1 flow=2.5 3000\npumps,pump=p2 flow=4,rpm=20i 2000";
const LATEST = "SELECT DISTINCT ON (pump) pump, flow, rpm FROM plant.pumps ORDER BY pump, time DESC";
const ANSWERS = {
  "SELECT pump, flow, rpm FROM plant.pumps ORDER BY time": ["p1|1.5|10", "p2|4|20", "p1|2.5|"],
  "SELECT count(*), sum(flow), max(time) FROM plant.pumps": ["3|8|1970-01-01 00:00:03+00"],
  [LATEST]: ["p1|2.5|", "p2|4|20"],
  "SELECT last(flow, time) FROM plant.pumps WHERE pump = 'p1' AND time < '1970-01-01 00:00:03'": ["1.5"],
  "SELECT maker, sum(flow) FROM pumps JOIN pumps_tags USING (_device) GROUP BY 1 ORDER BY 1": ["Acme|4", "|4"],
  "SELECT tablename FROM pg_tables WHERE schemaname = 'plant' ORDER BY 1": ["pumps", "pumps_tags"],
};

it(`the gateway reads tables, last values and stored tags from a node of ${PREVIOUS.number}, and after its upgrade`, async () => {
  const [node] = (await releasedNodes(PREVIOUS.commit, 1)).nodes as [NodeProcess];
  await node.startAs("released", FLAGS);
  const written = await fetch(`http://${node.http}/write?precision=ms&db=plant`, { method: "POST", body: LINES });
  expect(written.status).toBe(204);
  const session = await connect({ addresses: [node.rpc], ...NO_TIMEOUTS });
  await session.execute("ALTER TIMESERIES root.plant.pumps.pump:p1.flow UPSERT TAGS(maker='Acme')");
  await session.close();
  const gateway = await startGateway([node.rpc]);
  onTestFinished(() => gateway.stop());
  expect(gateway.log()).toMatch(/--max-engines is \d.* --engine-memory is \d/);
  const checkAnswers = async (): Promise<void> => {
    const client = await gateway.connect();
    const rows = async (sql: string): Promise<string[]> => (await textRows(client, sql)).map((row) => row.join("|"));
    for (const [sql, expected] of Object.entries(ANSWERS)) expect(await rows(sql), sql).toEqual(expected);
    expect((await rows(`EXPLAIN ${LATEST}`)).join()).toContain("SELECT LAST");
    await client.end();
  };

  await checkAnswers();
  await node.stop();
  await node.startAs("today", FLAGS);
  await checkAnswers();
});
