import { parseReceivers } from "@ringtide/session";
import { describe, expect, it } from "vitest";
import { backingUp } from "../../../test/support/backing-up.ts";
import { EPOCH_MS } from "../src/index.ts";
import { Inbox } from "../src/sim/alerts/inbox.ts";

const RECEIVERS = parseReceivers('{"ops": {"webhook": "http://hook/"}}');

/** A simulated cluster with one rule. Times are seconds since a full minute, which is still to come. */
async function watching(clauses: string, nodes = 1) {
  const site = await backingUp({ nodes });
  const { cluster } = site;
  const inbox = new Inbox();
  const nowMs = () => EPOCH_MS + cluster.world.nowMs;
  for (const node of cluster.nodes) node.receivers = RECEIVERS;
  cluster.world.httpServers.set("hook", ({ body }) => {
    inbox.add(body, nowMs());
    return 200;
  });
  await site.sql(`CREATE ALERT a ON root.p.* ${clauses} NOTIFY ops`);
  const zeroMs = Math.ceil(nowMs() / 60_000) * 60_000;
  const secondOf = (ms: number) => (ms - zeroMs) / 1000;
  const until = (second: number) => cluster.run(zeroMs + second * 1000 - nowMs());
  const rows = async (sql: string) => (await site.connect(cluster)).rows(sql);
  return {
    ...site,
    until,
    rows,
    /** Writes values by second, ahead of time. */
    write: (device: string, values: Readonly<Record<number, number>>) => {
      const points = Object.entries(values).map(([second, value]) => `(${zeroMs + Number(second) * 1000}, ${value})`);
      return site.sql(`INSERT INTO root.p.${device}(time, t) VALUES ${points.join()}`);
    },
    stopUntil: async (second: number) => {
      for (const node of cluster.nodes) node.kill();
      await until(second);
      await cluster.form();
    },
    pending: async () =>
      (await rows("SHOW PENDING ALERTS")).map((row) =>
        row.replaceAll(/\d{4}-\S+/g, (time) => String(secondOf(Date.parse(time)))),
      ),
    episodes: () =>
      inbox
        .episodesOf("a")
        .map(({ device, startsAtMs, endsAtMs }) => {
          const end = endsAtMs === undefined ? "" : secondOf(endsAtMs);
          return `${device.replace("root.p.", "") || "overflow"} ${secondOf(startsAtMs)}..${end}`;
        })
        .sort(),
  };
}

describe("an alert rule with FOR", () => {
  it("fires only for a condition that lasts, also if the sender is sparse", async () => {
    const at = await watching("WHEN last(t) > 90 FOR 10s UNTIL last(t) < 80 OVER 4s");
    await at.write("steady", { 0: 95, 4: 96, 8: 97, 12: 85, 16: 70 });
    await at.write("dip", { 0: 95, 4: 85, 8: 95, 12: 95, 16: 95 });
    await at.write("sparse", { 0: 95, 16: 95 });
    await at.write("twice", { 0: 95, 24: 95 });
    await at.until(7);
    expect(await at.pending()).toEqual(["sparse", "steady", "twice"].map((d) => `a root.p.${d} 0 last(t) = 95 10`));
    expect(await at.rows("SHOW FIRING ALERTS")).toEqual([]);
    await at.until(50);
    expect(at.episodes()).toEqual(["dip 18..", "sparse 16..", "steady 10..16"]);
    expect(await at.pending()).toEqual([]);
    expect(String(await at.rows("SHOW ALERTS"))).toMatch(/1 device .*root.p.twice \(too sparse for FOR/);
  });

  it("does not fire for one reading if FOR is as long as OVER", async () => {
    const at = await watching("WHEN max(t) < 1 UNTIL SILENT(t) OVER 10s FOR 10s EVERY 1s");
    await at.write("once", { 0: 0 });
    await at.until(12);
    expect([...at.episodes(), ...(await at.pending())]).toEqual([]);
  });

  it.each(["failover", "restart"])("keeps its timing through a %s, and sees the missed runs", async (fault) => {
    const at = await watching("WHEN last(locf(t)) > 90 OVER 4s FOR 40s", 3);
    await at.write("steady", { 0: 95 });
    await at.write("dip", { 0: 95, 8: 20, 10: 95 });
    await at.until(7);
    if (fault === "restart") await at.stopUntil(45);
    else
      at.cluster.nodes.find(({ node }) => node?.cluster.metaState.alertRules[0]?.node === node?.cluster.self)?.kill();
    await at.until(80);
    expect(at.episodes()).toEqual(["dip 50..", "steady 40.."]);
  });

  it("does not count skipped runs, nor silence right after an outage", async () => {
    const at = await watching("WHEN SILENT(t) OVER 60s FOR 60s EVERY 30s");
    await at.write("dead", { "-60": 1 });
    await at.write("back", { "-60": 1, 355: 1 });
    await at.until(55);
    expect(await at.pending()).toEqual(["back", "dead"].map((d) => `a root.p.${d} 0 count(t) = 0 60`));
    await at.stopUntil(301);
    await at.until(345);
    expect(await at.pending()).toEqual(["back", "dead"].map((d) => `a root.p.${d} 0 count(t) = 0 300`));
    await at.until(400);
    expect(at.episodes()).toEqual(["dead 390.."]);
  });

  it("stores a limited number of pending instances, and fires the rest as overflow", async () => {
    const at = await watching("WHEN last(t) > 90 OVER 2m FOR 1m EVERY 30s");
    for (let i = 0; i < 1005; i++) await at.write(`d${i}`, { 0: 95 });
    await at.until(45);
    const pending = await at.pending();
    expect([pending.length, pending[0]]).toEqual([1001, "a (overflow) 0 instances = 5 60"]);
    expect(at.episodes()).toEqual([]);
    await at.until(100);
    expect(at.episodes().filter((episode) => episode.endsWith(" 60.."))).toHaveLength(1001);
    expect(await at.pending()).toEqual([]);
  });
});

it("WHERE follows the tags of pending and firing devices", async () => {
  const at = await watching("WHERE TAGS(kind) != 'spare' WHEN last(locf(t)) > 90 OVER 4s FOR 4s");
  for (const device of ["early", "late", "kind:spare"]) await at.write(device, { 0: 95 });
  await at.until(1);
  await at.sql("ALTER DEVICE root.p.early UPSERT TAGS(kind='spare')");
  await at.until(7);
  await at.sql("ALTER DEVICE root.p.late UPSERT TAGS(kind='spare')", "ALTER DEVICE root.p.early DROP TAGS(kind)");
  await at.until(15);
  expect(at.episodes()).toEqual(["early 12..", "late 4..8"]);
});

it("now() is the scheduled time of a run that catches up", async () => {
  const at = await watching("WHEN last(locf(t)) > 90 AND minute(now()) = 2 OVER 20s");
  await at.write("oven", { 0: 95 });
  await at.stopUntil(200);
  await at.until(230);
  expect(at.episodes()).toEqual(["oven 60..120"]);
});
