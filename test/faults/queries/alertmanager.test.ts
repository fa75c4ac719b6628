import { spawn, spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { killNode } from "@ringtide/cli";
import { connect } from "@ringtide/client";
import { holdingClock } from "@ringtide/common/node";
import { systemHttp } from "@ringtide/common/node/http";
import { NodeReceivers, parseReceivers } from "@ringtide/session";
import { eventually, freePort } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { type ReceivedAlert, startReceiver } from "../../support/alert-receiver.ts";
import { endTestCluster, NO_TIMEOUTS, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { temporaryDirectory } from "../../support/scripts.ts";

const PROGRAM = "prometheus-alertmanager";
const isMissing = spawnSync(PROGRAM, ["--version"]).error !== undefined;
if (isMissing) {
  const problem = `${PROGRAM} not found on the PATH: install the Debian package of that name`;
  if (process.env["ALERTMANAGER"] === "required") throw new Error(problem);
  console.warn(`SKIPPED: ${problem}`);
}

/** Starts an Alertmanager that notifies `pager`, and returns its URL. */
async function startAlertmanager(pager: string): Promise<string> {
  const directory = temporaryDirectory();
  const address = `127.0.0.1:${await freePort()}`;
  const config = {
    route: { receiver: "pager", group_wait: "0s", group_interval: "1s" },
    receivers: [{ name: "pager", webhook_configs: [{ url: `http://${pager}/` }] }],
  };
  writeFileSync(`${directory}/config.yml`, JSON.stringify(config));
  const files = [`--config.file=${directory}/config.yml`, `--storage.path=${directory}`];
  const child = spawn(PROGRAM, [...files, `--web.listen-address=${address}`, "--cluster.listen-address="], {
    stdio: "ignore",
  });
  onTestFinished(() => void child.kill("SIGKILL"));
  await eventually("Alertmanager is ready", () =>
    fetch(`http://${address}/-/ready`).then(
      ({ ok }) => ok,
      () => false,
    ),
  );
  return `http://${address}`;
}

it.skipIf(isMissing).each([3000, 600_000])(
  "an alert resolves at once with a clock that is %i ms ahead",
  async (aheadMs) => {
    const url = await startAlertmanager((await startReceiver()).host);
    const active = async () => (await fetch(`${url}/api/v2/alerts`)).json();
    const config = { file: "", receivers: parseReceivers(JSON.stringify({ am: { alertmanager: url } })) };
    const nowMs = () => Date.now() + aheadMs;
    const receivers = new NodeReceivers({
      http: systemHttp,
      mailer: undefined,
      clock: holdingClock,
      clusterName: "plant",
      nowMs,
      config: () => config,
    });
    const { signal } = new AbortController();
    const firing = { name: "hot", instance: {}, labels: {}, annotations: {}, startsAtMs: nowMs() - 60_000 };
    await receivers.send("am", [firing], signal);
    expect(await active()).toHaveLength(1);
    const resolved = { ...firing, endsAtMs: nowMs() };
    await receivers.send("am", [resolved], signal);
    expect(await active()).toEqual([]);
    // A repetition must not revive it.
    await receivers.send("am", [resolved], signal);
    expect(await active()).toEqual([]);
  },
);

const identityOf = ({ labels, fingerprint, startsAt }: ReceivedAlert) => ({ labels, fingerprint, startsAt });

it.skipIf(isMissing)("Alertmanager keeps one alert through a failover, while a second one is down", async () => {
  const [pager, webhook, down] = await Promise.all([startReceiver(), startReceiver(), startReceiver(503)]);
  const url = await startAlertmanager(pager.host);
  const active = async () =>
    (await (await fetch(`${url}/api/v2/alerts`)).json()) as (ReceivedAlert & { updatedAt: string })[];
  const file = `${temporaryDirectory()}/receivers.json`;
  const receivers = { am: { alertmanager: [`http://${down.host}`, url] }, ops: { webhook: `http://${webhook.host}` } };
  writeFileSync(file, JSON.stringify(receivers));
  const cluster = await startTestCluster({ flags: { alert_receivers_file: file } });
  onTestFinished(() => endTestCluster(cluster));
  const session = await connect({ addresses: rpcAddresses(cluster), ...NO_TIMEOUTS });
  onTestFinished(() => session.close());
  const write = async (value: number, node: number) => {
    const body = `oven,车间=一,cluster=east,line-no=3 t=${value}`;
    const port = Number(cluster.nodes[node - 1]?.rpc.split(":")[1]) + 1;
    expect((await fetch(`http://127.0.0.1:${port}/write?db=plant`, { method: "POST", body })).status).toBe(204);
  };
  const rule = `CREATE ALERT hot ON root.plant.** BY TAGS("车间", "cluster", "line-no") WHEN last_value(t) > 90 OVER 1h EVERY 1s`;
  await write(95, 1);
  await session.execute(`${rule} NOTIFY am`);
  await eventually("the pager is notified", () => pager.alerts.length > 0);
  const before = (await active()).map(identityOf);
  expect(before).toMatchObject([{ labels: { alertname: "hot", exported_cluster: "east", U__line_2d_no: "3" } }]);

  const runner = Number((await (await session.execute("SHOW ALERTS")).toArray())[0]?.values[3]);
  const survivor = (runner % 3) + 1;
  await write(97, survivor);
  await killNode(cluster.directory, runner);
  const killedMs = Date.now();
  await eventually("another node repeats the alert", async () => {
    const alerts = await active();
    expect(alerts.map(identityOf)).toEqual(before);
    return alerts.some(({ updatedAt }) => Date.parse(updatedAt) > killedMs);
  });
  await write(20, survivor);
  await eventually("the pager is notified again", () => pager.alerts.length > 1);
  expect(pager.alerts.map(({ status }) => status)).toEqual(["firing", "resolved"]);
  expect(await active()).toEqual([]);

  // A webhook gets the same identity directly as through Alertmanager.
  await session.execute("DROP ALERT hot");
  await write(95, survivor);
  await session.execute(`${rule} NOTIFY ops`);
  await eventually("the webhook is notified", () => webhook.alerts.length > 0);
  expect(webhook.alerts[0]?.fingerprint).toBe(before[0]?.fingerprint);
});
