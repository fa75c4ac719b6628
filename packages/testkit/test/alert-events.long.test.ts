/* Events that a rule must notice although no regular run has them in its window, or its paths. */
import { describe, expect, it } from "vitest";
import { EPOCH_MS } from "../src/index.ts";
import { alerting } from "./support/alerting.ts";

const FAULT = "last_value(locf(state)) = 'fault'";

describe("a state that begins and ends between two runs", () => {
  async function watching(clauses: string, nodes = 1) {
    const at = await alerting({ nodes });
    const set = (values: string, time = "now()") =>
      at.sql(`INSERT INTO root.p.line:a.press(time, state, jammed, code) VALUES (${time}, ${values})`);
    /** Waits until this many seconds after a run. */
    const after = (seconds: number) => at.cluster.run(10_000 - (at.cluster.world.nowMs % 10_000) + seconds * 1000);
    const fault = async (lengthMs = 2000) => {
      await set("'fault', true, 7");
      await at.cluster.run(lengthMs);
      await set("'ok', false, 0");
    };
    await at.cluster.run(2000);
    await set("'ok', false, 0");
    await at.sql(
      "INSERT INTO root.p.line:a.press(time, power) VALUES (now(), 9)",
      `CREATE ALERT a ON root.p.** ${clauses} OVER 5m EVERY 10s NOTIFY ops`,
    );
    await after(1);
    return { ...at, set, after, fault };
  }

  it.each([
    `WHEN ${FAULT}`,
    `BY TAGS(line) WHEN ${FAULT}`,
    "WHEN last_value(state) = 'fault'",
    "WHEN NOT last_value(state) IN ('ok', 'idle')",
    "WHEN last_value(jammed)",
    "WHEN last_value(locf(code)) > 5",
    `WHEN ${FAULT} AND last_value(power) > 5 AND day_of_week(now()) <= 7`,
    `WHEN ${FAULT} OR avg(power) > 90 OR SILENT(power)`,
    `WHEN ${FAULT} UNTIL last_value(locf(state)) = 'ok'`,
  ])("fires once and resolves: %s", async (clauses) => {
    const at = await watching(clauses);
    for (let i = 0; i < 2; i++) {
      await at.fault();
      await at.cluster.run(40_000);
      await at.after(1);
    }
    expect(at.received()).toEqual(["firing a", "resolved a", "firing a", "resolved a"]);
    expect(await at.show()).toMatchObject([{ "blind spots": null, "last error": null }]);
  });

  it.each([
    "WHEN last_value(code) > 5",
    `WHEN ${FAULT} FOR 5m`,
    `WHEN ${FAULT} AND last_value(power) > 50`,
    `WHEN ${FAULT} AND day_of_week(now()) > 7`,
  ])("does not fire: %s", async (clauses) => {
    const at = await watching(clauses);
    await at.fault();
    await at.cluster.run(40_000);
    expect(at.received()).toEqual([]);
    expect(await at.show()).toMatchObject([{ "blind spots": null, "last error": null }]);
  });

  it("is sent with its value, and not again after a restart", async () => {
    const at = await watching(`WHEN ${FAULT}`);
    await at.fault();
    await at.after(1);
    await at.after(1);
    await at.restart(1000);
    await at.cluster.run(40_000);
    expect(at.hook.messages.map(({ annotations }) => annotations["last_value_locf_state"])).toEqual(["fault", "ok"]);
  });

  it("does not repeat an episode that a run has seen", async () => {
    const at = await watching(`WHEN ${FAULT}`);
    await at.fault(12_000);
    await at.cluster.run(60_000);
    expect(at.received()).toEqual(["firing a", "resolved a"]);
  });

  it.each([5, 100, 1000])("fires if its points arrive %i s late", async (delayS) => {
    const at = await watching(`WHEN ${FAULT}`);
    await at.cluster.run(1_020_000);
    await at.set("'ok', false, 0", `now() - ${delayS - 2}s`);
    await at.set("'fault', true, 7", `now() - ${delayS}s`);
    await at.cluster.run(40_000);
    expect(at.received()).toEqual(["firing a", "resolved a"]);
  });

  it("is not sent if it was within a pause that ended before the run", async () => {
    const at = await watching(`WHEN ${FAULT}`);
    await at.sql("PAUSE ALERT a FOR 1h");
    await at.fault();
    await at.sql("RESUME ALERT a");
    await at.cluster.run(40_000);
    expect(at.received()).toEqual([]);
  });

  it.each([
    ["lies within it", { 60: "fault", 50: "ok" }, []],
    ["outlasts it", { 60: "fault", 20: "ok" }, ["firing a", "resolved a"]],
    ["precedes another within it", { 90: "fault", 80: "ok", 60: "fault", 50: "ok" }, ["firing a", "resolved a"]],
  ])("and arrives after a pause is sent like a punctual one if it %s", async (_, statesByAge, sent) => {
    const at = await watching(`WHEN ${FAULT}`);
    await at.cluster.run(40_000);
    await at.sql("PAUSE ALERT a FOR 30s");
    await at.cluster.run(70_000);
    const rows = Object.entries(statesByAge).map(([ageS, state]) => `(now() - ${ageS}s, '${state}')`);
    await at.sql(`INSERT INTO root.p.line:a.press(time, state) VALUES ${rows.join(", ")}`);
    await at.cluster.run(40_000);
    expect(at.received()).toEqual(sent);
  });

  it.each([
    ["last_value(mode) != 0", 7],
    ["last_value(locf(mode)) != 0", 7],
    ["last_value(mode) = NaN", 0],
  ])("fires although a NaN follows: %s", async (condition, mode) => {
    const at = await watching(`WHEN ${condition}`);
    for (const value of [`${mode}.0`, "0.0", "NaN", "0.0"]) {
      await at.sql(`INSERT INTO root.p.line:a.press(time, mode) VALUES (now(), ${value})`);
      await at.cluster.run(1000);
    }
    await at.cluster.run(40_000);
    expect(at.received()).toEqual(["firing a", "resolved a"]);
  });
});

describe("runs that fail until after a pause", () => {
  it.each([
    ["within it", 30, [], "paused"],
    ["that outlasts it", 70, ["firing a", "resolved a"], "delivered"],
  ])("catch up on an event %s as if they had not failed", async (_, endS, sent, delivery) => {
    const at = await alerting({ nodes: 3, flags: { default_replica_num: "1" } });
    await at.cluster.run(2000);
    await at.sql(
      `INSERT INTO root.p.oven(time, t) VALUES (now(), 20), (now() + 20s, 95), (now() + ${endS}s, 20)`,
      "CREATE ALERT a ON root.p.* WHEN last_value(t) > 90 OVER 5m EVERY 5s NOTIFY ops",
      "PAUSE ALERT a FOR 50s",
    );
    at.cluster.node(2).kill();
    await at.cluster.run(90_000);
    at.cluster.node(2).start();
    await at.cluster.run(60_000);
    expect(at.received().filter((message) => message.endsWith(" a"))).toEqual(sent);
    expect((await at.execute("SHOW ALERT HISTORY")).rows).toContainEqual(expect.objectContaining({ delivery }));
  });
});

describe("after two hours offline", () => {
  const RULE = "WHEN max_value(t) > 90 OVER 10s EVERY 5s";

  /** The points of each device are written in advance. Each is its time in minutes from now, and its value. */
  async function offline(rules: readonly string[], points: Record<string, readonly (readonly number[])[]>, nodes = 1) {
    const at = await alerting({ nodes });
    await at.cluster.run(2000);
    const startMs = Math.floor(EPOCH_MS + at.cluster.world.nowMs);
    for (const [device, values] of Object.entries(points)) {
      const rows = values.map(([minutes = 0, t]) => `(${startMs + Math.round(minutes * 60_000)}, ${t})`);
      await at.sql(`INSERT INTO root.p.${device}(time, t) VALUES ${rows.join(", ")}`);
    }
    await at.sql(...rules.map((rule, i) => `CREATE ALERT r${i} ON root.p.* ${rule} NOTIFY ops`));
    await at.cluster.run(10_000);
    await at.restart(7_200_000);
    return { ...at, startMs };
  }

  it("50 rules fire for an alarm at once, and catch up without their empty runs", async () => {
    const at = await offline(Array(50).fill(RULE), { oven: [[0, 20]] }, 3);
    await at.sql("INSERT INTO root.p.oven(time, t) VALUES (now(), 95)");
    await at.cluster.run(10_000);
    expect(at.received()).toHaveLength(50);
    expect(new Set((await at.show()).map(({ state }) => state))).toEqual(new Set(["active"]));
  });

  it("the present comes before a backlog, whose events still fire", async () => {
    const backlog = Array.from({ length: 120 }, (_, i) => [70 + i / 12, i === 100 ? 95 : 20] as const);
    const alarm = Array.from({ length: 24 }, (_, i) => [119.5 + i / 12, i < 23 ? 95 : 20] as const);
    const at = await offline([RULE], { kiln: backlog, oven: alarm });
    await at.cluster.run(120_000);
    expect(at.hook.messages.map(({ status, labels }) => `${status} ${labels["device"]}`)).toEqual([
      "firing root.p.oven",
      "firing root.p.kiln",
      "resolved root.p.kiln",
      "resolved root.p.oven",
    ]);
  });

  it.each([
    ["WHEN max_value(t) > 90 OVER 10m EVERY 5s", [80, 95]],
    ["WHEN min_value(t) > 90 OVER 10m FOR 2m EVERY 5s", [82, 90]],
    ["WHEN last_value(locf(t)) > 90 OVER 10s FOR 7m EVERY 5s", [87, 90]],
    ["WHEN duration_if(t > 90) >= 180 OVER 4m EVERY 5s", [83, 91]],
  ])("a rule has the same episode as without the outage: %s", async (rule, minutes) => {
    const at = await offline([rule], {
      kiln: [
        [80, 95],
        [85, 95],
        [90, 20],
      ],
    });
    await at.cluster.run(30_000);
    const { rows } = await at.execute("SHOW ALERT HISTORY");
    const times = rows.flatMap(({ start, end }) => [start, end]).map((time) => Date.parse(String(time)));
    expect(times.map((time) => Math.floor((time - at.startMs) / 10_000) / 6)).toEqual(minutes);
  });
});
