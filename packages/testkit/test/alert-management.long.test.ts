import { inspect } from "node:util";
import { operate } from "@ringtide/client";
import { parseAddress, RingtideError } from "@ringtide/common";
import { parseReceivers } from "@ringtide/session";
import { describe, expect, it } from "vitest";
import { refusal } from "../../../test/support/backing-up.ts";
import { clientAddress, EPOCH_MS } from "../src/index.ts";
import { alerting, type Message } from "./support/alerting.ts";
import { dropAsReleased, HELD } from "./support/orphans.ts";

const HOT = "CREATE OR REPLACE ALERT hot ON root.p.* WHEN last_value(t) > 90 OVER 4s EVERY 2s";
const OPS = `${HOT} NOTIFY ops`;
const HOT_KILN = "INSERT INTO root.p.kiln(time, t) VALUES (now(), 99)";

async function createUser({ sql }: Awaited<ReturnType<typeof alerting>>, user: string, path: string) {
  await sql(
    `CREATE USER ${user} 'secret'`,
    `GRANT USER ${user} PRIVILEGES 'READ_TIMESERIES' ON ${path}`,
    `GRANT USER ${user} PRIVILEGES 'CREATE_CONTINUOUS_QUERY' ON root`,
  );
  return { user, password: "secret" };
}

describe("a pause", () => {
  it("survives a restart, and ends by delivering only what still fires", async () => {
    const at = await alerting();
    await at.sql(OPS, "PAUSE ALERT hot FOR 1m");
    await at.measure(95, 20, 96);
    await at.restart(5000);
    await at.cluster.run(5000);
    const [rule] = await at.show();
    expect(rule).toMatchObject({ state: "paused", firing: 1, undelivered: 0, "paused until": expect.any(String) });
    const [firing] = (await at.execute("SHOW FIRING ALERTS")).rows;
    expect(firing?.["paused until"]).toBe(rule?.["paused until"]);
    expect(at.received()).toEqual([]);
    await at.cluster.run(45_000);
    const startsAt = new Date(String(firing?.["since"])).toISOString();
    expect(at.hook.messages).toMatchObject([{ status: "firing", annotations: { last_value_t: "96" }, startsAt }]);
    expect(await at.show()).toMatchObject([{ state: "active", "paused until": null }]);
  });

  it("ends between two runs", async () => {
    const at = await alerting();
    await at.sql(OPS.replace("4s EVERY 2s", "10m EVERY 1m"), "PAUSE ALERT hot FOR 1h", HOT_KILN);
    while ((await at.show())[0]?.["firing"] === 0) await at.cluster.run(5000);
    await at.sql("PAUSE ALERT hot UNTIL now() + 2s");
    await at.cluster.run(3000);
    expect(at.received()).toEqual(["firing hot"]);
  });

  it("keeps an announced alert alive in Alertmanager, until it really resolves", async () => {
    const at = await alerting();
    const sent: string[] = [];
    at.cluster.world.httpServers.set("am", ({ body }) => {
      for (const { labels, endsAt } of JSON.parse(body) as (Message & { readonly endsAt: string })[])
        sent.push(
          `${Date.parse(endsAt) > EPOCH_MS + at.cluster.world.nowMs ? "firing" : "resolved"} ${labels["device"]}`,
        );
      return 200;
    });
    await at.sql(`${HOT} NOTIFY am`);
    await at.measure(95);
    expect((await at.execute("PAUSE ALERT hot FOR 1h")).notes).toContain("1 instance fired before the pause");
    await at.sql(HOT_KILN);
    await at.cluster.run(65_000);
    await at.measure(20);
    expect(sent).toEqual(["firing root.p.oven", "firing root.p.oven", "resolved root.p.oven"]);
  });

  it.each([
    ["", "root.p.oven", "root.p.ovem"],
    ["BY TAGS(line, kind)", "line=1, kind=oven", "line=1,kind=oven"],
  ])("applies to one instance, and refuses a misspelled one: %s", async (grouping, instance, misspelled) => {
    const at = await alerting();
    await at.sql("CREATE TIMESERIES root.p.oven.t DOUBLE TAGS(line = 1, kind = oven)");
    await at.sql(OPS.replace("WHEN", `${grouping} WHEN`), `PAUSE ALERT hot INSTANCE '${instance}' FOR 1h`, HOT_KILN);
    for (const sql of [`PAUSE ALERT hot INSTANCE '${misspelled}' FOR 1h`, `RESUME ALERT hot INSTANCE '${misspelled}'`])
      expect(await refusal(at.sql(sql))).toContain(`did you mean '${instance}'?`);
    await at.measure(95);
    expect(await at.show()).toMatchObject([
      { state: "active", firing: 2, "paused instances": expect.stringContaining(`{"${instance}":"20`) },
    ]);
    await at.sql("PAUSE ALERT hot FOR 1h");
    expect((await at.execute(`RESUME ALERT hot INSTANCE '${instance}'`)).notes).toContain("still paused");
    await at.cluster.run(1000);
    expect(at.hook.messages).toMatchObject([{ annotations: { last_value_t: "99" } }]);
    await at.sql("RESUME ALERT hot");
    await at.cluster.run(1000);
    expect(at.received()).toEqual(["firing hot", "firing hot"]);
    expect((await at.execute("RESUME ALERT hot")).notes).toContain("was not paused");
  });

  it("is bounded in time and size", async () => {
    const at = await alerting();
    await at.sql(OPS);
    for (const end of ["UNTIL 2001-01-01T00:00:00", "UNTIL '2001-01-01 08:00'", "UNTIL now()", "FOR 367d"])
      expect(await refusal(at.sql(`PAUSE ALERT hot ${end}`))).toContain("within the next 366 days");
    expect(await refusal(at.sql("PAUSE ALERT cold FOR 1h"))).toMatch(/^ALERT_NOT_FOUND/);
    const statements = Array.from({ length: 80 }, (_, i) => `root.p.${"d".repeat(200)}${i}`).flatMap((device) => [
      `CREATE TIMESERIES ${device}.t DOUBLE`,
      `PAUSE ALERT hot INSTANCE ${device} FOR 1h`,
    ]);
    expect(await refusal(at.sql(...statements))).toContain("exceed 32 KiB");
    await at.sql("PAUSE ALERT hot FOR 1h");
  });

  it.each([-86_400_000, 86_400_000])("ends if all clocks jump by %d ms", async (jumpMs) => {
    const at = await alerting();
    await at.sql(OPS.replace("4s EVERY 2s", "2m EVERY 1m"), "PAUSE ALERT hot FOR 1h", HOT_KILN);
    await at.cluster.run(61_000);
    at.cluster.node(0).machine.jumpWall(jumpMs);
    await at.cluster.run(5000);
    expect(at.received()).toEqual(["firing hot"]);
    expect(await at.show()).toMatchObject([{ "paused until": null }]);
  });

  it("outlasts the wrong clock and the loss of the rule's node", async () => {
    const at = await alerting({ nodes: 3 });
    await at.sql(OPS, "PAUSE ALERT hot FOR 1m");
    await at.measure(95, 95);
    const runner = at.cluster.nodes.find(({ node }) => node?.cluster.self === at.stored()?.[0]?.node);
    runner?.machine.jumpWall(7_200_000);
    await at.cluster.run(10_000);
    runner?.kill();
    await at.cluster.run(35_000);
    expect(at.received()).toEqual([]);
    await at.cluster.run(20_000);
    expect(at.received()).toEqual(["firing hot"]);
  });
});

describe("CREATE OR REPLACE ALERT", () => {
  it("keeps episodes and pauses, and applies the new ON, WHEN and EVERY", async () => {
    const at = await alerting();
    await at.sql(OPS, HOT_KILN);
    await at.measure(95);
    await at.sql("PAUSE ALERT hot INSTANCE root.p.oven FOR 1h", OPS);
    const changed = "CREATE OR REPLACE ALERT hot ON root.p.oven WHEN last_value(t) > 50 OVER 9s EVERY 1s NOTIFY ops";
    expect((await at.execute(changed)).notes).toContain("keeps 2 firing instances and 1 pause");
    await at.measure(60, 40, 70);
    const first = at.hook.messages.find(({ labels }) => labels["device"] === "root.p.oven");
    expect(at.hook.messages.slice(2)).toMatchObject([
      { status: "resolved", labels: { device: "root.p.kiln" }, annotations: { reason: "removed" } },
      { status: "resolved", annotations: { last_value_t: "40" }, startsAt: first?.startsAt },
    ]);
    expect(await at.show()).toMatchObject([{ statement: changed, firing: 1 }]);
  });

  it("resolves the former labels, also with a request in flight, and never reuses a resolved start", async () => {
    const at = await alerting();
    const { httpServers } = at.cluster.world;
    const accept = httpServers.get("hook");
    httpServers.set("hook", async (request) => {
      const status = await accept?.(request);
      return at.hook.messages.length === 1 ? new Promise<never>(() => undefined) : status;
    });
    await at.sql(OPS);
    await at.measure(95);
    const before = await at.execute("SHOW FIRING ALERTS");
    for (const sql of [`${HOT} LABELS (team = 'a') NOTIFY ops`, OPS]) {
      await at.sql(sql);
      await at.cluster.run(2000);
    }
    expect(await at.execute("SHOW FIRING ALERTS")).toEqual(before);
    await at.measure(20);
    const episodes = Map.groupBy(at.hook.messages, ({ labels, startsAt }) => `${labels["team"]} ${startsAt}`);
    expect(
      Array.from(episodes.values(), (messages) => messages.map((one) => one.annotations["reason"] ?? one.status)),
    ).toEqual([
      ["firing", "firing", "replaced"],
      ["firing", "replaced"],
      ["firing", "resolved"],
    ]);
    expect(at.stored()).toHaveLength(1);
  });

  it("gives a new receiver what the former one did not accept", async () => {
    const at = await alerting();
    await at.sql(`${HOT} NOTIFY misspelled`);
    await at.measure(95, 20, 96);
    await at.sql(OPS);
    await at.cluster.run(2000);
    expect(at.received()).toEqual(["firing hot", "resolved hot", "firing hot"]);
    expect(await at.show()).toMatchObject([{ undelivered: 0, "last error": null }]);
  });

  it("needs the right to manage the rule, and makes the user its owner", async () => {
    const at = await alerting(HELD);
    const anna = await createUser(at, "anna", "root.p");
    const ben = await createUser(at, "ben", "root.p");
    await at.execute(OPS, anna);
    await at.measure(95);
    for (const sql of [OPS, "RESUME ALERT hot", "PAUSE ALERT hot FOR 1h"]) {
      expect(await refusal(at.execute(sql, ben))).toMatch(/^NO_PERMISSION/);
      await at.execute(sql, anna);
    }
    expect(await refusal(at.execute(OPS.replace("root.p", "root.q"), anna))).toMatch(/^NO_PERMISSION/);
    await dropAsReleased(at, "anna");
    await at.cluster.run(12_000);
    expect((await at.execute(OPS)).notes).toContain("belongs to root instead of anna");
    await at.cluster.run(3000);
    expect(at.received()).toEqual(["firing hot", "firing RingtideAlertFailing", "resolved RingtideAlertFailing"]);
    expect(await at.show()).toMatchObject([{ user: "root", state: "paused", firing: 1 }]);
  });

  it("does not reveal the devices of a former ON", async () => {
    const at = await alerting();
    const ben = await createUser(at, "ben", "root.q");
    await at.sql("GRANT USER ben PRIVILEGES 'MONITOR' ON root", OPS);
    await at.measure(95);
    const moved = OPS.replace("root.p", "root.q");
    await at.sql("PAUSE ALERT hot INSTANCE root.p.oven FOR 1h", moved, moved);
    const shown = async (sql: string) => (await at.execute(sql, ben)).rows;
    expect(await shown("SHOW FIRING ALERTS")).toEqual([]);
    await at.sql(HOT_KILN.replace("root.p", "root.q"));
    await at.cluster.run(3000);
    expect(await shown("SHOW ALERT HISTORY")).toMatchObject([{ instance: "root.q.kiln" }]);
    expect(await shown("SHOW ALERTS")).toMatchObject([
      { "paused instances": expect.stringContaining('{"(hidden 1)":') },
    ]);
    expect(await at.rows("SHOW ALERT HISTORY")).toHaveLength(2);
  });

  it("counts the overdue runs that a new condition skips", async () => {
    const at = await alerting();
    const rule = OPS.replace("4s EVERY 2s", "2m EVERY 1m");
    await at.sql(rule);
    await at.cluster.run(150_000);
    expect((await at.execute(rule.replace("90", "91"))).notes).not.toContain("overdue");
    await at.restart(1_800_000);
    expect((await at.execute(rule)).notes).toMatch(/warning: .* skips up to \d+ overdue runs, from 20/);
  });

  it("restarts FOR only if the condition changes", async () => {
    const at = await alerting();
    await at.sql(`${HOT} FOR 1m`);
    await at.measure(95);
    await at.sql(`${HOT} FOR 60s NOTIFY ops`);
    expect(await at.show()).toMatchObject([{ pending: 1 }]);
    expect((await at.execute(`${HOT.replace("90", "99")} FOR 1m`)).notes).toContain("FOR starts again for 1");
    expect(await at.show()).toMatchObject([{ pending: 0 }]);
  });

  it("does not confuse the tag sets of two BY TAGS", async () => {
    const at = await alerting();
    await at.sql("CREATE TIMESERIES root.p.oven.t DOUBLE TAGS(line = 1, hall = 1)");
    await at.sql(OPS.replace("WHEN", "BY TAGS(line) WHEN"));
    await at.measure(95);
    await at.sql("PAUSE ALERT hot INSTANCE 'line=1' FOR 1h");
    const { notes } = await at.execute(OPS.replace("WHEN", "BY TAGS(hall) WHEN"));
    expect(notes).toContain("ends 1 firing instance and 1 instance pause");
    await at.measure(95);
    expect(at.hook.messages).toMatchObject([
      { status: "firing", labels: { line: "1" } },
      { status: "resolved", labels: { line: "1" }, annotations: { reason: "replaced" } },
      { status: "firing", labels: { hall: "1" } },
    ]);
  });
});

it("makes the overdue runs of a new rule that is replaced with the same condition", async () => {
  const at = await alerting();
  const coordinator = at.cluster.node(0).node?.cluster.coordinator;
  if (coordinator === undefined) throw new Error("the node is not running");
  const writeMeta = coordinator.writeMeta.bind(coordinator);
  const lost = new RingtideError("NO_LEADER", "the command was lost");
  coordinator.writeMeta = (id, command) =>
    command.kind === "assignContinuousQueries" ? Promise.reject(lost) : writeMeta(id, command);
  await at.sql(OPS, HOT_KILN);
  await at.cluster.run(10_000);
  await at.sql(OPS);
  expect(at.received()).toEqual([]);
  coordinator.writeMeta = writeMeta;
  await at.cluster.run(5000);
  expect(at.received()).toEqual(["firing hot"]);
});

it("restores pauses, replaced rules, their history and rules without a receiver from a backup", async () => {
  const at = await alerting();
  await at.sql(HOT, HOT.replace("hot", "unsent"));
  await at.measure(95, 20, 96);
  await at.sql("PAUSE ALERT hot INSTANCE root.p.oven FOR 1h", OPS);
  const firing = await at.rows("SHOW FIRING ALERTS");
  const history = await at.rows("SHOW ALERT HISTORY");
  expect(history).toHaveLength(4);
  await at.backUp();
  at.cluster.node(0).kill();
  const restored = await at.restored(1);
  at.configure(restored);
  await restored.run(5000);
  const client = await at.connect(restored);
  expect(await client.rows("SHOW FIRING ALERTS")).toEqual(firing);
  expect(await client.rows("SHOW ALERT HISTORY")).toEqual(history);
  expect(at.received()).toEqual([]);
  await client.sql("RESUME ALERT hot");
  await restored.run(1000);
  expect(at.received()).toEqual(["firing hot"]);
});

it("shows only the name and health of a rule to a monitoring user who may not read its data", async () => {
  const at = await alerting();
  const anna = await createUser(at, "anna", "root.p");
  const ben = await createUser(at, "ben", "root.q");
  await at.sql("GRANT USER ben PRIVILEGES MONITOR ON root", "INSERT INTO root.p.sign(t) VALUES ('text')", HOT_KILN);
  await at.execute(OPS.replace("last_value", "avg"), anna);
  const address = parseAddress(clientAddress(at.cluster.node(0).name));
  const shownToBen = async () => {
    const report = await at.during(operate(address, { do: "doctor" }, { net: at.process.net, ...ben }));
    const lists = [await at.execute("SHOW ALERTS", ben), await at.execute("SHOW FIRING ALERTS", ben)];
    return inspect([report, lists], { depth: null });
  };
  await at.measure(95);
  expect(await at.show()).toMatchObject([{ "last error": expect.stringContaining("root.p.sign") }]);
  expect(await at.execute("SHOW ALERTS", ben)).toMatchObject({
    rows: [{ name: "hot", statement: "(hidden)", state: "active", firing: 2, "last error": expect.any(String) }],
    notes: expect.stringMatching(/hidden.*READ_TIMESERIES.*: hot$/),
  });
  expect(await shownToBen()).not.toContain("root.p");

  await at.sql("REVOKE USER anna PRIVILEGES READ_TIMESERIES ON root.p");
  await at.cluster.run(20_000);
  const shown = await shownToBen();
  expect(shown).toContain("alert hot cannot be evaluated: NO_PERMISSION");
  expect(shown).toContain("(rule failing)");
  expect(shown).not.toContain("root.p");
  const withPath = expect.stringContaining("root.p");
  expect((await at.execute("SHOW ALERTS", anna)).rows).toMatchObject([{ statement: withPath, "last error": withPath }]);
});

describe("a rule without a receiver", () => {
  it("has nothing undelivered, and announces what fires when it gets one", async () => {
    const at = await alerting();
    at.cluster.node(0).receivers = parseReceivers("{}");
    expect((await at.execute(HOT)).notes).toContain("sends nothing");
    await at.measure(95, 20, 95, 20, 96);
    expect(await at.show()).toMatchObject([
      { state: "active", receiver: null, firing: 1, undelivered: 0, "skipped episodes": 0n, "last error": null },
    ]);
    expect((await at.problems()).filter(({ problem }) => problem.startsWith("alert"))).toEqual([]);
    expect(await refusal(at.sql("TEST ALERT hot"))).toContain("has no receiver");
    at.configure(at.cluster);
    for (const sql of [OPS, HOT, "DROP ALERT hot"]) {
      await at.sql(sql);
      await at.cluster.run(1000);
    }
    expect(at.hook.messages).toMatchObject([
      { status: "firing", annotations: { last_value_t: "96" } },
      { status: "resolved", annotations: { reason: "replaced" } },
    ]);
    expect(at.stored()).toEqual([]);
  });
});
