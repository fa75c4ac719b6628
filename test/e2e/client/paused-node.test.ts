import { connect } from "@ringtide/client";
import { letTimePass } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { throughEndpoint } from "../../manuals/answers.ts";
import { endTestCluster, ledAtHome, NO_TIMEOUTS, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { IotdbClient } from "../../support/iotdb-client.ts";
import { runScript } from "../../support/scripts.ts";

const DEVICES = 10;
const ROWS = 2 * DEVICES;
/** Longer than a node waits for heartbeats before it considers the other nodes unresponsive. */
const PAUSE_MS = 2500;

it("a node that was paused answers all kinds of clients with the rows that were written meanwhile", async () => {
  const state = await startTestCluster();
  onTestFinished(() => endTestCluster(state));
  const [first, , last] = state.nodes;
  if (first === undefined || last?.pid === undefined) throw new Error("the cluster has no three nodes");
  const { pid } = last;
  await ledAtHome(rpcAddresses(state));
  const writer = await connect({ addresses: [first.rpc], ...NO_TIMEOUTS });
  const reader = await connect({ addresses: [last.rpc], ...NO_TIMEOUTS });
  const iotdb = await IotdbClient.connect(last.iotdb ?? "", "V_0_13");
  onTestFinished(async () => {
    iotdb.close();
    await Promise.all([writer.close(), reader.close()]);
  });
  await writer.execute("SET STORAGE GROUP TO root.plant");

  process.kill(pid, "SIGSTOP");
  onTestFinished(() => void process.kill(pid, "SIGCONT"));
  await letTimePass(PAUSE_MS);
  for (let row = 0; row < ROWS; row++)
    await writer.execute(`INSERT INTO root.plant.d${row % DEVICES}(time, v) VALUES (${row}, 1)`);
  const count = (path: string) => `SELECT count(v) FROM ${path}.* GROUP BY LEVEL = 1`;
  const answers = Promise.all([
    reader.execute(count("root.plant")).then((result) => result.toArray()),
    throughEndpoint(iotdb)(count("root.plant")),
    runScript("start-cli.sh", ["-p", last.rpc.split(":")[1] ?? "", "--format", "csv", "-e", count("root.plant")]),
    reader.execute(`SELECT v INTO root.copy.\${2}(::) FROM root.plant.*`).then((result) => result.toArray()),
  ]);
  // Let the queries arrive, so that the node finds them in its sockets together with the heartbeats.
  await letTimePass(200);
  process.kill(pid, "SIGCONT");

  const [own, ofIotdb, ofShell] = await answers;
  expect(own.map(({ values }) => values)).toEqual([[BigInt(ROWS)]]);
  expect(ofIotdb).toMatchObject({ rows: [[String(ROWS)]] });
  expect(ofShell).toMatchObject({ code: 0, out: expect.stringContaining(`\n${ROWS}\n`), err: "" });
  expect((await (await writer.execute(count("root.copy"))).toArray())[0]?.values).toEqual([BigInt(ROWS)]);
});
