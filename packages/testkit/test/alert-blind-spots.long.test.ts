import { operate } from "@ringtide/client";
import { parseAddress, RingtideError } from "@ringtide/common";
import type { DoctorReport } from "@ringtide/proto";
import { parseReceivers } from "@ringtide/session";
import { describe, expect, it } from "vitest";
import { backingUp } from "../../../test/support/backing-up.ts";
import { clientAddress, EPOCH_MS } from "../src/index.ts";

interface Message {
  readonly status: string;
  readonly annotations: Readonly<Record<string, string>>;
}

const LOW = "WHEN last_value(level) < 5";

/** A simulated cluster whose rule has run twice, and in which the device `tank` has one point. */
async function watching(clauses = LOW, { nodes = 1, firstAgeS = 0, timing = "OVER 6s EVERY 2s" } = {}) {
  const at = await backingUp({ nodes });
  const { cluster, during } = at;
  const messages: Message[] = [];
  for (const node of cluster.nodes) node.receivers = parseReceivers('{"ops": {"webhook": "http://hook/"}}');
  cluster.world.httpServers.set("hook", ({ body }) => {
    messages.push(...(JSON.parse(body) as { alerts: Message[] }).alerts);
    return 200;
  });
  const execute = async (sql: string) => during((await during(cluster.connect())).session.execute(sql));
  /** Writes one batch. Each point is its age in seconds and its value. */
  const send = (device: string, ...points: (readonly [number, number])[]) => {
    const rows = points.map(([age, value]) => `(now() ${age < 0 ? "+" : "-"} ${Math.abs(age)}s, ${value})`);
    return at.sql(`INSERT INTO root.p.site:a.${device}(time, level) VALUES ${rows.join(", ")}`);
  };
  const wait = (seconds: number) => cluster.run(seconds * 1000);
  const show = async () => {
    const result = await execute("SHOW ALERTS");
    const [row] = await during(result.toArray());
    return Object.fromEntries(result.columns.map(({ name }, i) => [name, row?.values[i]]));
  };
  await wait(2);
  await send("tank", [firstAgeS, 50]);
  const { notes } = await execute(`CREATE ALERT low ON root.p.** ${clauses} ${timing} NOTIFY ops`);
  await wait(4);
  return {
    ...at,
    messages,
    execute,
    send,
    wait,
    show,
    notes: notes.join("\n"),
    lagS: async () => (EPOCH_MS + cluster.world.nowMs - Date.parse(String((await show())["last run"]))) / 1000,
    spots: async () => (await show())["blind spots"],
    received: () => messages.map(({ status }) => status),
    alertProblems: async () => (await at.problems()).filter(({ problem }) => problem.startsWith("alert-")),
    blindNotes: async () => (await at.remarks())?.filter(({ remark }) => remark === "alert-blind"),
  };
}

describe("a clock that is ahead", () => {
  it.each([LOW, `BY TAGS(site) ${LOW}`, "WHEN last_value(locf(level)) < 5", "WHEN SILENT(*)"])(
    "is reported although the window has points: %s",
    async (clauses) => {
      const at = await watching(clauses, { firstAgeS: -7200 });
      expect(at.notes).toMatch(/warning: .* root.p.site:a.tank \(2.0 h ahead\)/);
      await at.send("tank", [0, 50], [-3, 50], [-7200, 1]);
      await at.wait(3);
      expect(await at.show()).toMatchObject({ state: "active", matched: 1, blind: 1 });
      expect(await at.blindNotes()).toMatchObject([
        { text: expect.stringMatching(/tank \(.* ahead\)/), advice: expect.stringContaining("clock") },
      ]);
      await at.sql("DELETE FROM root.p.site:a.tank.level WHERE time > now()");
      await at.wait(3);
      expect(await at.show()).toMatchObject({ blind: 0, "blind spots": null });
    },
  );

  it("does not make doctor fail, because stored forecasts look the same", async () => {
    const at = await watching(LOW, { firstAgeS: -86_400 });
    expect(await at.alertProblems()).toEqual([]);
    expect(await at.blindNotes()).toHaveLength(1);
  });

  it("is counted for a fleet, and named only to users who may read it", async () => {
    const at = await watching();
    for (let i = 0; i < 7; i++) await at.send(`secret${i}`, [-7200, 1]);
    await at.sql(
      "INSERT INTO root.p.wrong_year(time, level) VALUES (180000000000000, 1)",
      "CREATE USER watcher 'watcher-password'",
      "GRANT USER watcher PRIVILEGES MONITOR ON root",
    );
    await at.wait(12);
    expect(await at.spots()).toMatch(/8 devices.*secret0.* and 3 more/);
    const as = { user: "watcher", password: "watcher-password" };
    const address = parseAddress(clientAddress(at.cluster.node(0).name));
    const report = await at.during(operate<DoctorReport>(address, { do: "doctor" }, { net: at.process.net, ...as }));
    const shown = JSON.stringify([report, await (await at.connect(at.cluster, as)).rows("SHOW ALERTS")]);
    expect(shown).toContain("8 devices");
    expect(shown).not.toContain("secret0");
  });
});

describe("a clock that steps back", () => {
  it.each([
    ["by an hour", 3600, "60 min"],
    ["to 1970", EPOCH_MS / 1000 - 1000, "[\\d,]+ days"],
  ])("%s is reported, although the newest point no longer changes", async (_, ageS, offset) => {
    const at = await watching();
    for (let i = 0; i < 15; i++) {
      await at.send("tank", [i < 3 ? 0 : ageS, 1]);
      if (i < 3) await at.send("stopped", [0, 50]);
      await at.wait(2);
    }
    expect(await at.spots()).toMatch(new RegExp(`1 device .*tank \\(${offset} behind, .* not fully evaluated.*clock`));
    expect(await at.blindNotes()).toHaveLength(1);
  });

  it("is not counted as blind after one import of old points", async () => {
    const at = await watching();
    for (let i = 0; i < 3; i++) {
      await at.send("tank", [0, 50]);
      await at.wait(2);
    }
    await at.wait(20);
    await at.send("tank", [EPOCH_MS / 1000 - 1000, 50]);
    await at.wait(120);
    expect(await at.blindNotes()).toEqual([]);
  });

  it("stays reported until an hour after it is corrected", async () => {
    const at = await watching(LOW, { timing: "OVER 4m EVERY 2m" });
    const sendFor = async (hours: number, ageS: number) => {
      for (let i = 0; i < hours * 20; i++) {
        await at.send("tank", [ageS, 50]);
        await at.wait(180);
      }
    };
    await sendFor(2.5, 36_000);
    expect(await at.blindNotes()).toHaveLength(1);
    await sendFor(1.2, 0);
    expect(await at.spots()).toBeNull();
  });
});

describe("late points", () => {
  it.each([LOW, "WHEN min_value(level) < 5"])("of a clock that is behind fire each episode once: %s", async (when) => {
    const at = await watching(when, { firstAgeS: 20 });
    expect(at.notes).toContain("older than OVER for 1 device");
    await at.wait(20);
    for (const value of [50, 1, 2, 1, 50, 50, 50, 50, 50, 3, 50, 50, 50, 50, 50]) {
      await at.send("tank", [20, value]);
      await at.wait(2);
    }
    expect(at.received()).toEqual(["firing", "resolved", "firing", "resolved"]);
    expect(await at.spots()).toMatch(/tank \(2\d s behind, .* evaluated late\)/);
    expect(await at.blindNotes()).toEqual([]);
    expect(await at.remarks()).toContainEqual(expect.objectContaining({ remark: "alert-late-points" }));
  });

  it.each([0, 3, 5, 10])("fire once for the events of a batch whose newest point is %i s old", async (age) => {
    const at = await watching();
    for (const value of [1, 50, 2]) {
      await at.wait(60);
      await at.send("tank", [50, value], [40, 50], [30, value], [20, 50], [age, 50]);
    }
    await at.wait(10);
    expect(at.received()).toEqual(["firing", "resolved", "firing", "resolved"]);
    expect(at.messages[0]?.annotations).toMatchObject({ last_value_level: "1", late_window: expect.any(String) });
  });

  it.each([false, true])("do not repeat an episode that a regular run has seen (restart: %s)", async (restarts) => {
    const at = await watching("WHEN min_value(level) < 5");
    await at.send("tank", [3, 1], [0, 50]);
    await at.wait(10);
    expect(at.received()).toEqual(["firing", "resolved"]);
    if (restarts) {
      at.cluster.node(0).kill();
      await at.cluster.form();
    }
    await at.wait(20);
    await at.send("tank", [20, 50], [0, 50]);
    await at.wait(6);
    expect(at.received()).toEqual(["firing", "resolved"]);
    expect(await at.show()).toMatchObject({ blind: 1 });
  });

  it.each([
    `BY TAGS(site) ${LOW}`,
    `WHERE TAGS(site) = 'a' ${LOW} FOR 6s`,
    "WHEN min_value(locf(level)) < 5",
    "WHEN last_value(flow) > last_value(root.p.site:a.tank.level)",
  ])("are reported if they cannot be evaluated: %s", async (clauses) => {
    const at = await watching(clauses);
    await at.wait(30);
    await at.send("other", [0, 50]);
    await at.send("tank", [20, 1], [15, 50], [0, 50]);
    await at.wait(3);
    expect(await at.spots()).toMatch(/1 device .*tank \(late batch .* not fully evaluated\).*OVER/);
    expect(await at.blindNotes()).toHaveLength(1);
    expect(at.received()).toEqual([]);
  });

  it("fire last_value if the whole batch is within the window", async () => {
    const at = await watching(LOW, { timing: "OVER 5m EVERY 10s" });
    for (let i = 0; i < 18; i++) {
      await at.send("constant_delay", [68, 50], [63, 50]);
      if (i % 8 === 0) await at.send("sparse", [0, 50]);
      await at.wait(10);
    }
    expect(await at.spots()).toBeNull();
    await at.send("tank", [150, 50], [120, 1], [90, 50], [0, 50]);
    await at.wait(40);
    expect(at.received()).toEqual(["firing", "resolved"]);
    expect(await at.spots()).toMatch(/1 device .*tank \(late batch of up to 3 min/);
  });

  it("fire last_value if the batches are shorter than a minute", async () => {
    const at = await watching(LOW, { timing: "OVER 5m EVERY 5s" });
    for (const value of [1, 50, 2]) {
      await at.wait(30);
      await at.send("tank", [28, value], [25, 50], [15, 50], [0, 50]);
    }
    await at.wait(15);
    expect(at.received()).toEqual(["firing", "resolved", "firing", "resolved"]);
  });

  describe.each(["PAUSE ALERT low", "PAUSE ALERT low INSTANCE 'root.p.site:a.tank'"])("after %s", (pause) => {
    it.each([
      ["before the pause", [1, 50, 50], ["firing", "resolved"]],
      ["in the pause", [50, 1, 50], []],
      ["before and in the pause", [1, 1, 50], ["firing", "resolved"]],
      ["before the pause and now", [1, 50, 1], ["firing", "resolved"]],
    ] as const)("are sent only for an earlier event, with events %s", async (_, [before, during, now], sent) => {
      const at = await watching();
      await at.wait(30);
      await at.sql(`${pause} FOR 1h`);
      await at.wait(30);
      await at.send("tank", [50, before], [40, 50], [20, during], [10, 50], [0, now]);
      await at.wait(4);
      await at.send("tank", [0, 50]);
      await at.wait(6);
      expect(at.received()).toEqual(sent);
      expect(await at.rows("SHOW ALERT HISTORY")).toHaveLength(1);
    });
  });

  describe.each([
    ["has expired", "PAUSE ALERT low FOR 30s", undefined],
    ["was resumed", "PAUSE ALERT low FOR 1h", "RESUME ALERT low"],
    ["of the instance has expired", "PAUSE ALERT low INSTANCE 'root.p.site:a.tank' FOR 30s", undefined],
    ["is followed by another", "PAUSE ALERT low FOR 30s", "PAUSE ALERT low INSTANCE 'root.p.site:a.tank' FOR 1s"],
  ])("that arrive after a pause %s", (_, pause, next) => {
    it.each([
      ["in the pause", 45, []],
      ["at the end of the pause", 36, []],
      ["before the pause", 75, ["firing", "resolved"]],
      ["after the pause", 20, ["firing", "resolved"]],
    ] as const)("are sent only if they are not from it: an event %s", async (_, age, sent) => {
      const at = await watching("WHEN min_value(level) < 5");
      await at.wait(30);
      await at.sql(pause);
      await at.wait(30);
      if (next !== undefined) await at.sql(next);
      await at.wait(5);
      at.cluster.node(0).kill();
      const killedMs = at.cluster.world.nowMs;
      await at.cluster.form();
      await at.cluster.run(killedMs + 30_000 - at.cluster.world.nowMs);
      await at.send("tank", [age, 1], [10, 50], [0, 50]);
      await at.wait(10);
      expect(at.received()).toEqual(sent);
    });
  });

  it("just after a pause fire only if their whole window does", async () => {
    const at = await watching("WHEN max_value(level) < 5", { timing: "OVER 20s EVERY 2s" });
    await at.sql("PAUSE ALERT low FOR 30s");
    await at.wait(90);
    await at.send("tank", [66, 50], [57, 1], [52, 50], [0, 50]);
    await at.wait(10);
    expect(at.received()).toEqual([]);
  });

  it("from before a pause are sent although the first commit fails", async () => {
    const at = await watching();
    await at.wait(30);
    await at.sql("PAUSE ALERT low FOR 1h");
    await at.wait(30);
    const coordinator = at.cluster.node(0).node?.cluster.coordinator;
    if (coordinator === undefined) throw new Error("the node is not running");
    const writeMeta = coordinator.writeMeta.bind(coordinator);
    coordinator.writeMeta = (id, command) => {
      if (command.kind !== "changeAlert") return writeMeta(id, command);
      coordinator.writeMeta = writeMeta;
      return Promise.reject(new RingtideError("NO_LEADER", "the command was lost"));
    };
    await at.send("tank", [50, 1], [40, 50], [0, 1]);
    await at.wait(10);
    expect(at.received()).toEqual(["firing"]);
  });

  it("get a warning from a replacement, because only newer ones fire", async () => {
    const at = await watching();
    const replace = `CREATE OR REPLACE ALERT low ON root.p.** ${LOW} OVER 6s EVERY 2s NOTIFY ops`;
    expect((await at.execute(replace)).notes.join()).not.toContain("older than this replacement");
    await at.wait(30);
    await at.send("tank", [20, 50]);
    await at.wait(14);
    expect((await at.execute(replace)).notes.join()).toMatch(/warning: .*send late.*older than this replacement/);
  });

  it.each([
    ["1m", 1],
    ["4m", 0],
  ])("within the window are reported only if the batch can hide an event of FOR %s", async (duration, blind) => {
    const at = await watching(LOW, { timing: `OVER 5m FOR ${duration} EVERY 10s` });
    await at.wait(180);
    await at.send("tank", [150, 1], [90, 1], [30, 50], [0, 50]);
    await at.wait(20);
    expect(await at.show()).toMatchObject({ blind });
  });

  it("of too many devices are partly evaluated, and the others are named first", async () => {
    const at = await watching(LOW, { timing: "OVER 40s EVERY 20s" });
    const devices = Array.from({ length: 202 }, (_, i) => `d${100 + i}`);
    await at.sql(...devices.map((device) => `INSERT INTO root.p.site:a.${device}(time, level) VALUES (1, 50)`));
    await at.wait(120 - ((at.cluster.world.nowMs / 1000) % 20) + 1);
    for (const device of devices) await at.send(device, [60, 1]);
    await at.wait(25);
    expect(await at.show()).toMatchObject({ firing: 200, blind: 202 });
    expect(await at.spots()).toMatch(/: root.p.site:a.d300 \([^)]*not fully evaluated/);
  });

  it("are noticed if they arrive just after the rule has caught up", async () => {
    const at = await watching(LOW, { timing: "OVER 4s EVERY 2s" });
    await at.wait(10);
    at.cluster.node(0).kill();
    await at.wait(20);
    await at.cluster.form();
    for (let i = 0; i < 100 && !((await at.lagS()) < 2); i++) await at.wait(0.1);
    await at.wait(0.3);
    await at.send("tank", [8, 1], [5, 50], [0, 50]);
    await at.wait(6);
    expect(await at.show()).toMatchObject({ blind: 1 });
    expect(at.received()).toEqual(["firing", "resolved"]);
  });

  it.each([1, 3])("fire if they arrive before the rule has a new runner (%i nodes)", async (nodes) => {
    const at = await watching(LOW, { nodes, timing: "OVER 60s EVERY 30s" });
    await at.send("sparse", [0, 50]);
    await at.wait(210 - ((at.cluster.world.nowMs / 1000) % 30) + 15);
    const runner = (await at.show())["node"];
    await at.send("tank", [150, 1], [120, 50], [0, 50]);
    await at.send("sparse", [0, 50]);
    at.cluster.nodes.find(({ node }) => node?.cluster.self === runner)?.kill();
    if (nodes === 1) await at.cluster.form();
    await at.wait(90);
    expect(at.received()).toEqual(["firing", "resolved"]);
    expect(await at.spots()).toMatch(/1 device .*tank .*evaluated late/);
  });

  it("fire if they arrive while the rule is catching up", async () => {
    const at = await watching(LOW, { nodes: 3 });
    // With these points, no run can be skipped.
    await at.send("busy", ...Array.from({ length: 600 }, (_, i) => [-2 * i, 50] as const));
    for (const node of at.cluster.nodes) node.kill();
    await at.wait(1200);
    await at.cluster.form();
    for (let i = 0; i < 1000 && !((await at.lagS()) < 1150); i++) await at.wait(0.02);
    await at.send("tank", [1180, 1], [1170, 50], [0, 50]);
    expect(await at.lagS()).toBeGreaterThan(60);
    await at.wait(30);
    await at.send("tank", [0, 50]);
    await at.wait(4);
    expect(at.received()).toEqual(["firing", "resolved"]);
  });

  it("fire if a backlog follows the live points", async () => {
    const at = await watching();
    await at.wait(30);
    await at.send("tank", [0, 50]);
    await at.wait(10);
    expect(await at.spots()).toBeNull();
    await at.send("tank", [30, 1], [0, 50]);
    await at.wait(14);
    expect(await at.spots()).toContain("tank (late batch");
    expect(at.received()).toEqual(["firing", "resolved"]);
  });

  it.each([LOW, "WHEN min_value(level) < 5"])("fire if they arrive out of order: %s", async (when) => {
    const at = await watching(when);
    for (let i = 0; i < 20; i++) {
      await at.send("tank", [0, 50]);
      if (i === 15) await at.send("tank", [26, 1]);
      await at.wait(4);
    }
    expect(at.received()).toEqual(["firing", "resolved"]);
  });

  it("do not resolve an instance if they are older than its event", async () => {
    const at = await watching();
    await at.wait(30);
    await at.send("tank", [0, 1]);
    await at.wait(20);
    await at.send("tank", [40, 50]);
    await at.wait(10);
    expect(at.received()).toEqual(["firing"]);
  });

  it("fire if they are the first of a device", async () => {
    const at = await watching(`WHERE TAGS(site) = 'a' ${LOW}`);
    await at.wait(60);
    await at.send("new", [40, 1], [30, 50]);
    await at.wait(10);
    expect(at.received()).toEqual(["firing", "resolved"]);
  });

  it("of other measurements and excluded devices are not reported", async () => {
    const at = await watching(`WHERE TAGS(site) = 'a' ${LOW}`);
    await at.wait(60);
    await at.sql(
      "INSERT INTO root.p.site:a.tank(time, hourly) VALUES (now() - 30s, 1)",
      "INSERT INTO root.p.site:b.tank(time, level) VALUES (now() - 30s, 1)",
    );
    await at.wait(10);
    expect(await at.spots()).toBeNull();
  });

  it("of a fleet are all evaluated if few of them can fire", async () => {
    const at = await watching(LOW, { timing: "OVER 40s EVERY 20s" });
    await at.wait(120 - ((at.cluster.world.nowMs / 1000) % 20) + 1);
    for (let i = 0; i < 250; i++) await at.send(`d${i}`, [60, i === 249 ? 1 : 50]);
    await at.wait(25);
    expect(await at.show()).toMatchObject({ firing: 1, blind: 250 });
    expect(await at.blindNotes()).toEqual([]);
  });

  it("fire once after a restart, although the changes then include earlier rows", async () => {
    const at = await watching();
    for (const value of [1, 50, 50, 50, 50]) {
      await at.send("tank", [0, value]);
      await at.send("other", [0, 50]);
      await at.wait(10);
    }
    await at.send("other", [25, 1]);
    await at.sql("FLUSH");
    at.cluster.node(0).kill();
    await at.cluster.form();
    await at.wait(20);
    expect(at.received()).toEqual(["firing", "resolved", "firing", "resolved"]);
    expect(String(await at.spots())).not.toContain("tank");
  });

  it("fire nothing if they are imported history", async () => {
    const at = await watching(LOW, { firstAgeS: 900_000 });
    await at.send("tank", [800_000, 1], [60, 1]);
    await at.send("imported", [800_000, 1]);
    await at.wait(4);
    expect(at.received()).toEqual([]);
    expect(await at.spots()).toMatch(/tank \([^)]*not fully evaluated/);
  });

  it("do not count as missed while an import of old history advances", async () => {
    const at = await watching();
    for (const age of [900_000, 800_000, 700_000]) {
      await at.send("imported", [age, 1]);
      await at.wait(4);
    }
    expect(at.received()).toEqual([]);
    expect(await at.alertProblems()).toEqual([]);
    expect(await at.blindNotes()).toEqual([]);
    // A clock that is days behind looks the same, so the device is still named.
    expect(await at.spots()).toMatch(/imported \(8 days behind, .* not fully evaluated/);
  });

  it("stay reported after a failover, which does not interrupt the checks", async () => {
    const at = await watching(LOW, { nodes: 3 });
    for (let i = 0; i < 7; i++) await at.send(`"new.${i}"`, [600, 1]);
    await at.wait(14);
    const before = await at.show();
    at.cluster.nodes.find(({ node }) => node?.cluster.self === before["node"])?.kill();
    await at.wait(60);
    const after = await at.show();
    expect(after).toMatchObject({ blind: 7, "blind spots": expect.stringContaining('"new.0" (10 min behind') });
    expect(after["checked since"]).toBe(before["checked since"]);
  });

  it("fire if they arrive while no node runs the rule", async () => {
    const at = await watching(LOW, { nodes: 3 });
    await at.wait(40);
    const { node: runner } = await at.show();
    at.cluster.nodes.find(({ node }) => node?.cluster.self === runner)?.kill();
    // The saved progress has passed all windows of this point, so no repeated run sees it.
    await at.send("tank", [30, 1]);
    await at.wait(30);
    expect(at.received()).toEqual(["firing"]);
  });

  it("are no longer reported after an hour on time", async () => {
    const at = await watching(LOW, { timing: "OVER 5m" });
    await at.wait(60);
    await at.send("gateway", [600, 50]);
    await at.wait(3730);
    expect(await at.show()).toMatchObject({ blind: 1 });
    expect(await at.blindNotes()).toEqual([]);
    await at.send("gateway", [0, 50]);
    await at.wait(61);
    expect(await at.spots()).toBeNull();
  });
});

describe("an alert rule", () => {
  it("reports no sender that is dead, sparse, or slightly early or late", async () => {
    const at = await watching();
    for (const pause of [1, 7, 20, 5, 31]) {
      await at.send("sparse", [0, 50]);
      await at.send("early", [-4, 50]);
      await at.send("delayed", [3, 50]);
      await at.wait(pause);
      expect(await at.show()).toMatchObject({ blind: 0, "blind spots": null });
    }
  });

  it.each([
    [LOW, "root.p.site:a.tank"],
    [`BY TAGS(site) ${LOW}`, "site=a"],
  ])("names a sender that is too sparse for FOR: %s", async (clauses, name) => {
    const at = await watching(clauses, { timing: "OVER 5m FOR 5m" });
    await at.send("tank", [0, 1]);
    await at.wait(900);
    expect(await at.spots()).toMatch(new RegExp(`1 device .*${name} \\(too sparse for FOR.*OVER longer`));
    // One reading and then silence is normal, as for an inverter at dusk.
    expect(await at.blindNotes()).toEqual([]);
    await at.send("tank", [0, 1]);
    await at.wait(900);
    expect(await at.blindNotes()).toMatchObject([{ text: expect.stringContaining(name) }]);
    expect(at.received()).toEqual([]);
  });

  it("says that it matches nothing", async () => {
    const at = await watching("WHEN last_value(levle) < 5");
    expect(await at.show()).toMatchObject({ matched: 0, "blind spots": expect.stringMatching(/^no device matches/) });
    expect(await at.remarks()).toContainEqual(expect.objectContaining({ remark: "alert-no-match" }));
  });
});
