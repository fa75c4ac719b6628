import { readFileSync, writeFileSync } from "node:fs";
import { connect } from "@ringtide/client";
import { eventually } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { startReceiver } from "../../support/alert-receiver.ts";
import { endTestCluster, NO_TIMEOUTS, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { runScript } from "../../support/scripts.ts";

it("a node follows its file of receivers, audits alert statements, and reports mistakes without their secrets", async () => {
  const receiver = await startReceiver();
  const cluster = await startTestCluster({ nodes: 1 });
  onTestFinished(() => endTestCluster(cluster));
  const session = await connect({ addresses: rpcAddresses(cluster), ...NO_TIMEOUTS });
  onTestFinished(() => session.close());
  const [host = "", port = ""] = cluster.nodes[0]?.rpc.split(":") ?? [];
  const doctor = async () => (await runScript("nodetool.sh", ["-h", host, "-p", port, "doctor", "--json"])).out;
  const errorOf = (sql: string) => session.execute(sql).then(() => "no error", String);
  const log = () => readFileSync(cluster.nodes[0]?.logFile ?? "", "utf8");
  const file = `${cluster.directory}/alert-receivers.json`;

  await session.execute("INSERT INTO root.plant.oven(time, t) VALUES (now(), 95)");
  await session.execute("CREATE ALERT hot ON root.plant.* WHEN last_value(t) > 90 OVER 1h EVERY 1s NOTIFY ops");
  expect(await doctor()).toContain(`receiver ops, used by hot, is missing on node 1 (${file})`);
  // Users without MONITOR see this error too, so it has no path.
  expect(await errorOf("TEST ALERT hot")).toContain("receiver ops is not in alert_receivers_file");
  expect(
    await errorOf(`CREATE ALERT a ON root.plant.* WHEN SILENT(t) OVER 1h NOTIFY 'http://${receiver.host}/SECRET'`),
  ).toContain("NOTIFY takes the name of a receiver");

  // As Windows PowerShell saves it.
  const ops = { webhook: `http://user:SECRET@${receiver.host}/SECRET`, headers: { "X-Key": "SECRET" } };
  writeFileSync(file, `\ufeff${JSON.stringify({ ops })}\r\n`, "utf16le");
  await eventually("the waiting message is delivered", () => receiver.alerts.length > 0);
  expect(receiver.headers[0]).toMatchObject({ "x-key": "SECRET", authorization: `Basic ${btoa("user:SECRET")}` });

  writeFileSync(file, '{"ops": SECRET}');
  await eventually("the mistake is logged", () => log().includes("failed to load alert receivers"));
  receiver.status = 404;
  const reload = await errorOf("LOAD CONFIGURATION");
  const test = await errorOf("TEST ALERT hot");
  const report = await doctor();
  const metrics = await (await fetch(`http://${host}:${Number(port) + 1}/metrics`)).text();
  expect(reload).toContain(`${file}: invalid JSON`);
  expect(test).toContain(`${receiver.host} responded with HTTP 404`);
  expect(report.match(/"alert-[a-z-]+"/g)).toEqual(['"alert-receivers-invalid"', '"alert-receiver-failing"']);
  expect(metrics).toMatch(/^ringtide_alert_firing_instances\S* 1$/m);
  expect(metrics).toMatch(/^ringtide_alert_requests_total\{.*outcome="failed".*\} 1$/m);

  await session.execute("DROP ALERT hot");
  for (const verb of ["CREATE", "TEST", "DROP"])
    await expect.poll(log).toMatch(new RegExp(`${verb} ALERT hot.*audit: order`));
  expect([reload, test, report, metrics, log()].join()).not.toContain("SECRET");
});
