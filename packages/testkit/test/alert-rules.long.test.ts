import { sleep } from "@ringtide/common";
import { describe, expect, it } from "vitest";
import { refusal } from "../../../test/support/backing-up.ts";
import { EPOCH_MS } from "../src/index.ts";
import { alerting, type Message } from "./support/alerting.ts";
import { dropAsReleased, HELD } from "./support/orphans.ts";

const hot = (name = "hot", receiver = "ops") =>
  `CREATE ALERT ${name} ON root.p.* WHEN last_value(t) > 90 OVER 4s EVERY 2s NOTIFY ${receiver}`;

describe("an alert rule", () => {
  it("fires once, stays while it has no values, and resolves", async () => {
    const at = await alerting();
    await at.sql(hot());
    expect(await refusal(at.sql(hot()))).toMatch(/^ALERT_EXISTS/);
    await at.measure(20, 95, 96);
    await at.restart(10_000);
    await at.cluster.run(5000);
    expect(await at.show()).toMatchObject([
      { state: "active", node: 1, firing: 1, undelivered: 0, "last error": null },
    ]);
    expect((await at.execute("SHOW FIRING ALERTS")).rows).toMatchObject([
      { name: "hot", instance: "root.p.oven", values: "last_value(t) = 95" },
    ]);
    await at.measure(30, 99);
    await at.sql("DELETE TIMESERIES root.p.oven.t");
    await at.cluster.run(3000);
    expect(at.hook.messages).toMatchObject([
      { status: "firing", annotations: { last_value_t: "95" } },
      { status: "resolved", annotations: { last_value_t: "30" }, startsAt: at.hook.messages[0]?.startsAt },
      { status: "firing" },
      { status: "resolved", annotations: { reason: "removed" } },
    ]);
    expect(await at.show()).toMatchObject([{ "last error": expect.stringContaining("no device") }]);
  });

  it("resolves by WHEN if a device lacks all measurements of UNTIL", async () => {
    const at = await alerting();
    await at.sql(hot().replace("OVER", "UNTIL last_value(reset) = 1 OVER"));
    await at.measure(95);
    await at.cluster.run(6000);
    expect(at.received()).toEqual(["firing hot"]);
    await at.measure(20);
    expect(at.received()).toEqual(["firing hot", "resolved hot"]);
  });

  it("is no continuous query, and works in read-only mode", async () => {
    const at = await alerting();
    await at.sql("INSERT INTO root.p.oven(time, t) VALUES (now() + 2s, 95)", "SET SYSTEM TO READONLY", hot());
    await at.cluster.run(5000);
    expect(at.received()).toEqual(["firing hot"]);
    await at.sql("SET SYSTEM TO WRITABLE");
    expect(await at.rows("SHOW CONTINUOUS QUERIES")).toEqual([]);
    expect(await refusal(at.sql("DROP CQ hot"))).toMatch(/^CONTINUOUS_QUERY_NOT_FOUND/);
    await at.sql(
      "CREATE CQ hot BEGIN SELECT count(s) INTO root.t.d(n) FROM root.a.d0 GROUP BY (1s) END",
      "DROP ALERT hot",
    );
    expect(await refusal(at.sql("DROP ALERT hot"))).toMatch(/^ALERT_NOT_FOUND/);
    expect(await at.rows("SHOW CONTINUOUS QUERIES")).toHaveLength(1);
  });

  it("fires while low disk space rejects inserts", async () => {
    const at = await alerting();
    await at.measure(20);
    const { disk } = at.cluster.node(0).machine;
    disk.totalBytes = disk.usedBytes + 3 * 1024 * 1024;
    await at.cluster.run(2000);
    await at.sql("CREATE ALERT quiet ON root.p.* WHEN SILENT(t) OVER 4s NOTIFY ops");
    await at.cluster.run(3000);
    expect(at.received()).toEqual(["firing quiet"]);
    expect(await refusal(at.measure(20))).toMatch(/^DISK_FULL/);
  });

  it("resolves after all clocks were set back", async () => {
    const at = await alerting();
    await at.sql(hot());
    await at.measure(95);
    at.cluster.node(0).machine.jumpWall(-3_600_000);
    await at.measure(20, 20, 95);
    expect(at.received()).toEqual(["firing hot", "resolved hot", "firing hot"]);
  });

  it.each([
    ["in 1970", -EPOCH_MS],
    ["a year ahead", 365 * 86_400_000],
  ])("keeps watching through a boot %s and its correction", async (_, errorMs) => {
    const at = await alerting();
    const node = at.cluster.node(0);
    await at.sql(hot());
    node.kill();
    node.machine.jumpWall(errorMs);
    await at.cluster.form();
    await at.cluster.run(10_000);
    await at.measure(95);
    node.machine.jumpWall(-errorMs);
    await at.measure(20, 20, 95);
    expect(at.received()).toEqual(["firing hot", "resolved hot", "firing hot"]);
  });

  it("repeats no episode after a boot with clocks a month behind and their correction", async () => {
    const at = await alerting();
    const node = at.cluster.node(0);
    await at.sql(hot().replace("OVER 4s EVERY 2s", "OVER 1m EVERY 30s"));
    for (const value of [95, 20, 95]) {
      await at.measure(value);
      // The value leaves the window, and the progress is saved.
      await at.cluster.run(120_000);
    }
    node.kill();
    node.machine.jumpWall(-30 * 86_400_000);
    await at.cluster.form();
    await at.cluster.run(60_000);
    await at.measure(20);
    await at.cluster.run(60_000);
    node.machine.jumpWall(30 * 86_400_000);
    await at.cluster.run(180_000);
    expect(at.received()).toEqual(["firing hot", "resolved hot", "firing hot", "resolved hot"]);
    await at.measure(95);
    await at.cluster.run(60_000);
    expect(at.received().slice(4)).toEqual(["firing hot"]);
  });

  it("keeps the first and the current episode for a failing receiver, and counts the others", async () => {
    const at = await alerting();
    at.hook.status = 503;
    await at.sql(hot());
    await at.measure(91, 1, 92, 2, 93, 3, 94);
    expect(await at.show()).toMatchObject([
      { undelivered: 2, "skipped episodes": 2n, "last error": expect.stringContaining("503") },
    ]);
    expect(await refusal(at.sql("TEST ALERT hot"))).toMatch(/^ALERT_NOT_DELIVERED.*503/);
    at.hook.status = 200;
    await at.cluster.run(20_000);
    expect(await at.rows("TEST ALERT hot")).toEqual(["ops 1 200"]);
    expect(at.hook.messages).toMatchObject([
      { status: "firing", annotations: { last_value_t: "91" } },
      { status: "resolved", annotations: { skipped_episodes: "2" } },
      { status: "firing", annotations: { last_value_t: "94" } },
      { status: "firing", labels: { alertname: "hot", test: "true" } },
      { status: "resolved", labels: { alertname: "hot", test: "true" }, startsAt: at.hook.messages[3]?.startsAt },
    ]);
    expect(await at.show()).toMatchObject([{ undelivered: 0, "last error": null }]);
  });

  it("delivers every episode of the last hour that it missed", async () => {
    const at = await alerting();
    const startMs = Math.ceil(EPOCH_MS + at.cluster.world.nowMs);
    const minutes = [5, 6, 70, 71, 72, 73, 74, 75];
    const rows = minutes.map((minute, i) => `(${startMs + minute * 60_000}, ${i % 2 === 0 ? 95 : 20})`);
    await at.sql(`INSERT INTO root.p.oven(time, t) VALUES ${rows.join()}`, hot().replace("4s EVERY 2s", "2m"));
    await at.restart(80 * 60_000);
    await at.cluster.run(10_000);
    expect(at.received()).toEqual([1, 2, 3].flatMap(() => ["firing hot", "resolved hot"]));
  });

  it.each(["SILENT(t)", "SILENT(t) OR max_value(t) > 90"])(
    "with %s waits for a window after an outage, across a restart",
    async (when) => {
      const at = await alerting();
      await at.measure(20);
      await at.sql(`CREATE ALERT quiet ON root.p.* WHEN ${when} OVER 1m EVERY 5s NOTIFY ops`);
      await at.restart(180_000);
      await at.cluster.run(25_000);
      await at.restart(0);
      await at.cluster.run(20_000);
      expect(at.received()).toEqual([]);
      await at.cluster.run(25_000);
      expect(at.received()).toEqual(["firing quiet"]);
    },
  );

  it("with SILENT waits for a window after its node has had no majority", async () => {
    const at = await alerting({ nodes: 3 });
    await at.measure(20);
    await at.sql("CREATE ALERT quiet ON root.p.* WHEN SILENT(t) OVER 1m EVERY 5s NOTIFY ops");
    await at.cluster.run(10_000);
    const owner = at.stored()?.[0]?.node;
    const others = at.cluster.nodes.filter(({ node }) => node?.cluster.self !== owner);
    for (const node of others) node.kill();
    await at.cluster.run(80_000);
    for (const node of others) node.start();
    await at.cluster.run(50_000);
    expect(at.received()).toEqual([]);
    await at.cluster.run(50_000);
    expect(at.received()).toEqual(["firing quiet"]);
  });

  it("resolves when it is dropped, before a new rule with its name fires", async () => {
    const at = await alerting();
    await at.sql(hot());
    await at.measure(95);
    at.hook.status = 500;
    await at.sql("DROP ALERT hot", hot());
    await at.measure(95, 95, 95);
    expect(await at.execute("SHOW ALERTS")).toMatchObject({
      rows: [{ firing: 1 }],
      notes: expect.stringContaining("dropped alert hot"),
    });
    at.hook.status = 200;
    await at.cluster.run(10_000);
    expect(at.received()).toEqual(["firing hot", "resolved hot", "firing hot"]);
    expect(at.stored()).toHaveLength(1);
  });

  it("names the nodes without its receiver, and is forgotten an hour after it was dropped", async () => {
    const at = await alerting();
    expect((await at.execute(hot("hot", "opps"))).notes).toMatch(/receiver opps is not defined on node 1.*ops, am/);
    await at.measure(95);
    await at.sql("DROP ALERT hot");
    await at.restart(3_600_000);
    await at.cluster.run(10_000);
    expect(at.stored()).toHaveLength(1);
    await at.cluster.run(60_000);
    expect(at.stored()).toEqual([]);
  });

  it("reports that its creator has lost a privilege or was dropped, and hides values from others", async () => {
    const at = await alerting(HELD);
    const read = "USER anna PRIVILEGES 'READ_TIMESERIES' ON root.p";
    const anna = { user: "anna", password: "secret" };
    await at.sql(
      "CREATE USER anna 'secret'",
      `GRANT ${read}`,
      "GRANT USER anna PRIVILEGES 'CREATE_CONTINUOUS_QUERY' ON root",
    );
    await at.execute(hot(), anna);
    await at.measure(95);
    await at.sql(`REVOKE ${read}`);
    await at.cluster.run(12_000);
    expect(await at.execute("SHOW FIRING ALERTS", anna)).toMatchObject({
      rows: [{ instance: "(rule failing)" }],
      notes: expect.stringContaining("hidden"),
    });
    await at.sql(`GRANT ${read}`);
    await at.cluster.run(12_000);
    await dropAsReleased(at, "anna");
    await at.sql("CREATE USER anna 'secret'", `GRANT ${read}`);
    await at.cluster.run(12_000);
    expect(at.received()).toEqual([
      "firing hot",
      "firing RingtideAlertFailing",
      "resolved RingtideAlertFailing",
      "firing RingtideAlertFailing",
    ]);
    expect(await at.show()).toMatchObject([{ state: "failing", "last error": expect.stringContaining("was dropped") }]);
    expect(await at.problems()).toContainEqual(expect.objectContaining({ problem: "alert-failing" }));
    expect((await at.execute("SHOW ALERTS", anna)).rows).toEqual([]);
  });

  it("counts the instances beyond its limit, and fires them when there is space", async () => {
    const at = await alerting();
    await at.sql(...Array.from({ length: 1003 }, (_, i) => `CREATE TIMESERIES root.p.d${i}.t DOUBLE`));
    await at.sql("CREATE ALERT quiet ON root.p.* WHEN SILENT(t) OVER 4s NOTIFY ops");
    await at.cluster.run(5000);
    expect(at.hook.messages).toHaveLength(1001);
    expect(at.hook.messages.at(-1)).toMatchObject({ labels: { overflow: "true" }, annotations: { instances: "3" } });
    expect(await at.show()).toMatchObject([{ firing: 1003 }]);
    expect(await at.problems()).toContainEqual(expect.objectContaining({ problem: "alert-overflow" }));
    await at.sql("DELETE TIMESERIES root.p.d0.t, root.p.d1.t, root.p.d2.t");
    await at.cluster.run(5000);
    expect(at.hook.messages).toHaveLength(1001 + 3 + 3 + 1);
    expect(await at.rows("SHOW FIRING ALERTS")).toHaveLength(1000);
  });

  it.each([
    { receiver: "ops", host: "hook", times: 1 },
    { receiver: "am", host: "am", times: 2 },
  ])("splits requests that are too large for $receiver", async ({ receiver, host, times }) => {
    const at = await alerting();
    const devices = Array.from({ length: 40 }, (_, i) => `root.p.d${i}`);
    const accepted: unknown[] = [];
    at.cluster.world.httpServers.set(host, ({ body }) => {
      if (body.length > 4000) return 413;
      const json = JSON.parse(body) as Message[] | { alerts: Message[] };
      accepted.push(...(Array.isArray(json) ? json : json.alerts).map(({ labels }) => labels["device"]));
      return 200;
    });
    await at.sql(...devices.map((device) => `CREATE TIMESERIES ${device}.t DOUBLE`));
    await at.sql(`CREATE ALERT quiet ON root.p.* WHEN SILENT(t) OVER 4s NOTIFY ${receiver}`);
    await at.cluster.run(100_000);
    expect(accepted.map(String).sort()).toEqual(devices.flatMap((device) => Array<string>(times).fill(device)).sort());
    expect(await at.show()).toMatchObject([{ undelivered: 0, "last error": null }]);
  });

  it("delivers the other instances if the receiver always rejects one", async () => {
    const at = await alerting();
    at.cluster.world.httpServers.set("hook", ({ body }) => (body.includes("root.p.a") ? 400 : 200));
    await at.sql(...["a", "b", "c", "d"].map((device) => `CREATE TIMESERIES root.p.${device}.t DOUBLE`));
    await at.sql("CREATE ALERT quiet ON root.p.* WHEN SILENT(t) OVER 4s NOTIFY ops");
    await at.cluster.run(30_000);
    expect(await at.show()).toMatchObject([{ undelivered: 1, "last error": expect.stringContaining("400") }]);
  });

  it.each(["SILENT(t)", "SILENT(t) OR max_value(t) > 90"])("with %s fires although every run is slow", async (when) => {
    const at = await alerting();
    const rows = Array.from({ length: 10 }, (_, i) => `(now() + ${i * 30}s, 20)`);
    // The TTL makes the rule skip runs after minutes, as it otherwise does when it is an hour behind.
    await at.sql(`INSERT INTO root.p.oven(time, t) VALUES ${rows.join()}`, "SET TTL TO root.p 180000");
    await at.sql(`CREATE ALERT quiet ON root.p.* WHEN ${when} OVER 1m EVERY 5s NOTIFY ops`);
    const coordinator = at.cluster.node(0).node?.cluster.coordinator ?? expect.unreachable();
    const catchUpMeta = coordinator.catchUpMeta.bind(coordinator);
    // Computing takes no virtual time, so the test delays the two reads of the meta state in each run.
    coordinator.catchUpMeta = async (...args) => {
      const result = await catchUpMeta(...args);
      await sleep(at.process.clock, 35_000);
      return result;
    };
    await at.cluster.run(900_000);
    expect(at.received()).toEqual(["firing quiet"]);
  });

  it("is named by doctor when a message has waited for a minute", async () => {
    const at = await alerting();
    at.hook.status = 503;
    await at.sql(hot());
    await at.measure(95);
    await at.cluster.run(65_000);
    expect(await at.problems()).toContainEqual(expect.objectContaining({ problem: "alert-undelivered" }));
  });

  it("is not shown as quiet by a node without a majority", async () => {
    const at = await alerting({ nodes: 3 });
    await at.sql(hot());
    const { session } = await at.during(at.cluster.connect());
    const notes = async () => (await at.during(session.execute("SHOW FIRING ALERTS", { consistency: "weak" }))).notes;
    expect(await notes()).toEqual([]);
    for (const node of at.cluster.nodes.slice(1)) node.kill();
    await at.cluster.run(15_000);
    expect(await notes()).toContainEqual(expect.stringContaining("may be outdated"));
  });

  it("repeats firing instances to an Alertmanager every minute", async () => {
    const at = await alerting();
    const starts: string[] = [];
    at.cluster.world.httpServers.set("am", ({ body }) => {
      starts.push(...(JSON.parse(body) as Message[]).map(({ startsAt }) => startsAt));
      return 200;
    });
    await at.sql(hot("hot", "am"));
    await at.measure(95);
    await at.cluster.run(125_000);
    expect(starts).toEqual([starts[0], starts[0], starts[0]]);
  });

  it("continues its episodes in a restored cluster", async () => {
    const at = await alerting();
    await at.sql(hot());
    await at.measure(95, 20, 95);
    await at.backUp();
    at.cluster.node(0).kill();
    const restored = await at.restored(1);
    expect(at.site.said).toContainEqual(expect.stringMatching(/alerts will notify ops.*test copy/));
    at.configure(restored);
    await (await at.connect(restored)).sql("INSERT INTO root.p.oven(time, t) VALUES (now(), 20)");
    await restored.run(10_000);
    expect(at.received()).toEqual(["firing hot", "resolved hot", "firing hot", "resolved hot"]);
    expect(at.hook.messages[3]?.startsAt).toBe(at.hook.messages[2]?.startsAt);
  });
});
