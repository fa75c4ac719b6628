import { tabletFromArrays } from "@ringtide/client";
import { assert, sleep } from "@ringtide/common";
import { describe, expect, it } from "vitest";
import { refusal } from "../../../test/support/backing-up.ts";
import { clientAddress, type SimCluster } from "../src/index.ts";
import { Mirror, selectLines } from "../src/sim/subscriptions/mirror.ts";
import { linesOf, subscribing } from "./support/subscribing.ts";

const DAY_MS = 86_400_000;
const insert = (time: number, value = time, device = "root.p.d") =>
  `INSERT INTO ${device}(time, v) VALUES (${time}, ${value})`;
const as = (user: string) => ({ user, password: "secret" });
const hire = (user: string, path = "root.p") => [
  `CREATE USER ${user} 'secret'`,
  `GRANT USER ${user} PRIVILEGES READ_TIMESERIES ON ${path}`,
  `GRANT USER ${user} PRIVILEGES EXPORT ON root`,
];

function runningOf(cluster: SimCluster, position = 0) {
  const running = cluster.node(position).node?.cluster;
  assert(running !== undefined, "the node runs");
  return running;
}

function dataReplicas(cluster: SimCluster) {
  return runningOf(cluster)
    .localStatus()
    .replicas.filter(({ group }) => group !== 0);
}

describe("delivery", () => {
  it("begins now or at the start, and has only the matching series", async () => {
    const at = await subscribing();
    await at.sql(
      "INSERT INTO root.p.d(time, v, w) VALUES (1, 1, 10), (2, 2, 20)",
      "FLUSH",
      "DELETE FROM root.p.d.w WHERE time = 2",
    );
    await at.sql("CREATE SUBSCRIPTION fresh ON root.p.*.w", "CREATE SUBSCRIPTION whole ON root.p.*.w FROM START");
    await at.sql("INSERT INTO root.p.d(time, v, w) VALUES (100000, 3, 30)", insert(4), insert(5, 5, "root.q.d"));
    expect(await at.drain({}, "fresh")).toEqual(["root.p.d 100000 30"]);
    expect(await at.drain({}, "whole")).toEqual(["root.p.d 1 10", "root.p.d 100000 30"]);
    await at.sql("DELETE FROM root.p.d.v WHERE time = 1", "DROP DATABASE root.p");
    expect(await at.drain({}, "whole")).toEqual(["delete w root.p.d"]);
  });

  it("notes a pattern that matches no series", async () => {
    const at = await subscribing();
    const notesOf = async (sql: string) => (await at.during(at.session.execute(sql))).notes;
    expect(await notesOf("CREATE SUBSCRIPTION typo ON root.b.**")).toEqual(["no series matches root.b.** yet"]);
    expect(await notesOf("CREATE SUBSCRIPTION right ON root.a")).toEqual([]);
  });

  it("repeats a batch until it is acknowledged", async () => {
    const at = await subscribing();
    await at.sql(insert(1));
    await at.oneBatch();
    await at.cluster.run(15_000);
    expect(await at.drain()).toEqual(["root.p.d 1 1"]);
    await at.cluster.run(15_000);
    at.cluster.node(0).losePower();
    await at.cluster.form();
    expect(await at.drain()).toEqual([]);
  });

  it("catches up with what was written after its token, and then ends although writes continue", async () => {
    const at = await subscribing();
    await at.writeRows("root.p.d", 0, 100);
    const { token } = await at.oneBatch({ maxBytes: 256 });
    await at.sql(insert(1, 1, "root.p.later"));
    const consume = async (): Promise<string[]> => {
      const lines: string[] = [];
      for await (const { changes } of at.session.subscribe("s", { token, endsWhenCaughtUp: true })) {
        lines.push(...linesOf(changes));
        await at.session.execute(insert(lines.length, 0, "root.p.steady"));
        if (lines.length > 200) break;
      }
      return lines;
    };
    const lines = await at.during(consume());
    expect(lines).toContain("root.p.later 1 1");
    expect(lines.length).toBeLessThan(110);
  });

  it("sends deletions before the rows that replace them", async () => {
    const at = await subscribing();
    await at.sql(insert(1), insert(2), "DELETE FROM root.p.d.v WHERE time = 2", insert(2, 7));
    expect(await at.drain()).toEqual(["delete v root.p.d", "root.p.d 1 1", "root.p.d 2 7"]);
  });

  it("misses nothing that changes between two pages", async () => {
    const at = await subscribing();
    const devices = Array.from({ length: 40 }, (_, i) => `root.p.d${i}`);
    for (const device of devices) await at.writeRows(device, 0, 30);
    const mirror = new Mirror();
    const edits = ["DELETE FROM root.p.*.v WHERE time = 3", ...devices.map((device) => insert(0, 99, device))];
    let token: string | undefined;
    for (const edit of edits) {
      const batch = await at.oneBatch({ token, maxBytes: 1024 });
      for (const change of batch.changes) mirror.apply(change);
      token = batch.token;
      await at.sql(edit);
    }
    for (const { changes } of await at.batches({ token, maxBytes: 256 }))
      for (const change of changes) mirror.apply(change);
    expect(mirror.lines()).toEqual(await at.during(selectLines(at.session, "SELECT v FROM root.p.*")));
  });

  it("keeps batches within their size, and sends each row and deletion of a backlog once", async () => {
    const at = await subscribing();
    for (let i = 0; i < 60; i++) await at.writeRows(`root.p.d${i}`, 0, i % 20 === 10 ? 500 : 2);
    await at.sql(
      `INSERT INTO root.p.long(time, t) VALUES (5, '${"é".repeat(3000)}')`,
      "DELETE FROM root.p.*.v WHERE time = 1",
    );
    const pages = (await at.batches({ maxBytes: 1024 })).map(({ changes }) => linesOf(changes));
    const lines = pages.flat();
    expect(lines).toHaveLength(60 + 57 + 3 * 499 + 1);
    expect(new Set(lines).size).toBe(lines.length);
    expect(pages.filter((page) => page.join().replaceAll("delete v ", "").length > 1024)).toEqual([
      [expect.stringContaining("éé")],
    ]);
  });

  it("goes on with the other groups while one has no leader, and reports it", async () => {
    const at = await subscribing({ nodes: 3, flags: { default_replica_num: "1" } });
    await at.drain();
    const devices = Array.from({ length: 12 }, (_, i) => `root.p.d${i}`);
    await at.sql(...devices.map((device) => insert(1, 1, device)));
    at.cluster.node(2).kill();
    const first = await at.oneBatch();
    expect(linesOf(first.changes).length).toBeLessThan(devices.length);
    expect(await refusal(at.batches({ token: first.token }))).toMatch(/^(?:CONSISTENCY_UNAVAILABLE|NO_LEADER)/);
    at.cluster.node(2).start();
    await at.cluster.run(10_000);
    const all = [...linesOf(first.changes), ...(await at.drain({ token: first.token }))];
    expect(all.sort()).toEqual(devices.map((device) => `${device} 1 1`).sort());
  });
});

describe("tokens", () => {
  it("are refused if they are damaged, foreign or outdated", async () => {
    const at = await subscribing();
    await at.sql("CREATE SUBSCRIPTION other ON root.p.**", insert(1));
    const { token: first } = await at.oneBatch();
    const using = (token: string, name = "s") => refusal(at.batches({ token }, name));
    for (const damaged of ["x", first.slice(0, -1), first.replace("s1.e", "s1.f"), `${first} `])
      expect(await using(damaged)).toMatch(/^SUBSCRIPTION_TOKEN_INVALID: the token is damaged/);
    expect(await using(first, "other")).toMatch(/^SUBSCRIPTION_TOKEN_INVALID: the token belongs to another/);
    await at.sql(insert(100_000));
    const [second] = await at.batches({ token: first });
    await at.cluster.run(15_000);
    expect(await using(first)).toMatch(/^SUBSCRIPTION_TOKEN_OUTDATED: a later batch of subscription s/);
    expect(await using(second?.token ?? "")).toBe("no error");
    await at.drain();
    expect(await using(second?.token ?? "")).toMatch(/^SUBSCRIPTION_TOKEN_OUTDATED: another consumer has taken over/);
    await at.sql("DROP SUBSCRIPTION s");
    expect(await using(first)).toMatch(/^SUBSCRIPTION_NOT_FOUND/);
    await at.sql("CREATE SUBSCRIPTION s ON root.p.**");
    expect(await using(first)).toMatch(/^SUBSCRIPTION_TOKEN_INVALID: .* former one named s/);
  });

  it("of a former consumer do not skip the rows behind a repeated deletion", async () => {
    const at = await subscribing({ nodes: 3 });
    const [here, there] = [
      await at.open({ addresses: [clientAddress("node1")] }),
      await at.open({ addresses: [clientAddress("node2")] }),
    ];
    await at.writeRows("root.p.d", 0, 100);
    await at.drain({}, "s", here);
    await at.cluster.run(1000);
    await at.sql("DELETE FROM root.p.d.v WHERE time > 0");
    await at.writeRows("root.p.d", 0, 100);
    // Node 1 has just saved, so it keeps this acknowledgment for some seconds.
    const [last] = (await at.batches({ token: undefined }, "s", here)).slice(-1);
    await at.batches({ token: last?.token }, "s", here);
    const { value: repeated } = await at.during(there.subscribe("s", { maxBytes: 256 }).next());
    expect(linesOf(repeated?.changes ?? [])[0]).toBe("delete v root.p.d");
    await at.cluster.run(15_000);
    expect(await at.drain({}, "s", there)).toHaveLength(101);
  });
});

describe("expiry", () => {
  async function expiring() {
    const at = await subscribing({ flags: { expiry_interval_ms: "1000" } });
    await at.sql("SET TTL TO root.p 60000", "PURGE DELETIONS");
    await at.writeRows("root.p.d", Math.floor(runningOf(at.cluster).time.nowMs), 2000);
    await at.sql("FLUSH");
    const storedBytes = () => dataReplicas(at.cluster).reduce((sum, { fileBytes = 0 }) => sum + fileBytes, 0);
    return { ...at, storedBytes };
  }

  it("waits for unread rows, and is not sent as a deletion", async () => {
    const at = await expiring();
    await at.cluster.run(120_000);
    expect(await at.rows("SELECT v FROM root.p.d")).toEqual([]);
    const unreadBytes = at.storedBytes();
    expect(await at.drain()).toHaveLength(2000);
    await at.cluster.run(30_000);
    expect(at.storedBytes()).toBeLessThan(unreadBytes);
    expect(await at.drain()).toEqual([]);
  });

  it("leaves a gap if it cannot wait, also between two pages", async () => {
    const at = await expiring();
    const { token } = await at.oneBatch({ maxBytes: 1024 });
    await at.cluster.run(120_000);
    await at.skip(8 * DAY_MS);
    await at.cluster.run(30_000);
    expect(await at.drain({ token })).toEqual(["gap expired root.p.d"]);
    await at.cluster.run(15_000);
    expect(await at.remarks()).toContainEqual(expect.objectContaining({ remark: "subscription-gap" }));
  });
});

it("a week's absence retains no log, and loses nothing", async () => {
  const at = await subscribing();
  await at.sql(insert(0, 0, "root.p.first"));
  const { token } = await at.oneBatch();
  for (let day = 0; day < 7; day++) {
    for (let i = 0; i < 100; i++) await at.writeRows(`root.p.d${i % 10}`, day * DAY_MS + i * 100, 100);
    await at.sql("FLUSH");
    await at.skip(DAY_MS);
    for (const { firstIndex = 0, lastIndex = 0 } of dataReplicas(at.cluster))
      expect(lastIndex - firstIndex).toBeLessThan(50);
  }
  expect(runningOf(at.cluster).metaState.feeds).toEqual([]);
  expect(await at.problems()).toContainEqual(
    expect.objectContaining({ problem: "subscription-behind", text: expect.stringMatching(/^subscription s is 168/) }),
  );
  expect(new Set(await at.drain({ token })).size).toBe(70_000);
});

it("99 % of the rows of 40,000 devices arrive within 1 s, without a flush, and under 1 % twice", async () => {
  const DEVICES = 40_000;
  const SECONDS = 3;
  const SLICES = 10;
  const at = await subscribing({ changes: {} });
  const { cluster, session, process } = at;
  const sentMs = new Map<number, number>();
  const write = async (second: number, slice: number): Promise<void> => {
    const time = second * 1000 + slice * (1000 / SLICES);
    const columns = [{ name: "v", type: "INT32", values: [second] }] as const;
    const tablets = Array.from({ length: DEVICES / SLICES }, (_, i) =>
      tabletFromArrays({ device: `root.p.s${slice}.d${i}`, times: [time], columns }),
    );
    sentMs.set(time, cluster.world.nowMs);
    await session.insert(tablets);
  };
  const checkpoints = () => dataReplicas(cluster).map(({ checkpointIndex }) => checkpointIndex);
  const before = checkpoints();
  const seen = new Set<string>();
  let late = 0;
  let repeated = 0;
  const consume = async (): Promise<void> => {
    for await (const { changes } of session.subscribe("s")) {
      for (const { device, time } of changes.flatMap((change) => (change.kind === "rows" ? change.rows : []))) {
        if (seen.has(`${device} ${time}`)) repeated++;
        else if (cluster.world.nowMs - (sentMs.get(Number(time)) ?? 0) > 1000) late++;
        seen.add(`${device} ${time}`);
      }
      if (seen.size === DEVICES * SECONDS) return;
    }
  };
  const produce = async (): Promise<void> => {
    for (let step = 0; step < SECONDS * SLICES; step++)
      await Promise.all([write(Math.floor(step / SLICES), step % SLICES), sleep(process.clock, 1000 / SLICES)]);
  };
  await at.during(Promise.all([consume(), produce()]));
  expect(late / seen.size).toBeLessThan(0.01);
  expect(repeated / seen.size).toBeLessThan(0.01);
  expect(checkpoints()).toEqual(before);
});

it("a restored cluster keeps its subscriptions, and tells their consumers of the fork", async () => {
  const at = await subscribing();
  await at.sql(insert(1));
  await at.backUp();
  await at.sql(insert(2));
  const [batch] = await at.batches();
  const session = await at.open({}, await at.restored(1));
  expect(await refusal(at.batches({ token: batch?.token }, "s", session))).toMatch(/^SUBSCRIPTION_TOKEN_OUTDATED/);
  expect(new Set(await at.drain({}, "s", session))).toEqual(new Set(["root.p.d 1 1", "gap fork all"]));
  expect(await at.drain({}, "s", session)).toEqual([]);
});

describe("access", () => {
  async function owning() {
    const at = await subscribing();
    await at.sql(...hire("ann"), ...hire("ben"), ...hire("eve", "root.p.part"));
    const by = (user: string) => at.connect(at.cluster, as(user));
    await (await by("ann")).sql("CREATE SUBSCRIPTION anns ON root.p.**");
    const read = async (user: string) => refusal(at.batches({}, "anns", await at.open(as(user))));
    return { ...at, by, read };
  }

  it("needs the whole pattern, and only the owner reads", async () => {
    const at = await owning();
    const eve = await at.by("eve");
    expect(await refusal(eve.sql("CREATE SUBSCRIPTION eves ON root.p.**"))).toMatch(/^NO_PERMISSION.*READ_TIMESERIES/);
    expect(await at.read("ann")).toBe("no error");
    expect(await at.read("ben")).toMatch(/^NO_PERMISSION: .* only its owner/);
    expect(await eve.rows("SHOW SUBSCRIPTIONS")).toEqual([]);
    expect(await refusal(eve.sql("DROP SUBSCRIPTION anns"))).toMatch(/^NO_PERMISSION/);
    expect(await at.rows("SHOW SUBSCRIPTIONS")).toEqual([
      expect.stringMatching(/^anns root.p.\*\* ann active \d+ $/),
      expect.stringMatching(/^s root.p.\*\* root new \d+ $/),
    ]);
    await (await at.by("ben")).sql("DROP SUBSCRIPTION anns");
    expect(await refusal(at.sql("DROP SUBSCRIPTION anns"))).toBe(
      "SUBSCRIPTION_NOT_FOUND: there is no subscription anns",
    );
  });

  it.each([
    ["REVOKE USER ann PRIVILEGES READ_TIMESERIES ON root.p", "NO_PERMISSION"],
    ["REASSIGN OWNED BY ann TO ben", "NO_PERMISSION"],
    ["ALTER USER ann SET PASSWORD 'changed'", "UNAUTHENTICATED"],
    ["DROP SUBSCRIPTION anns", "SUBSCRIPTION_NOT_FOUND"],
  ])("%s ends a waiting call", async (sql, code) => {
    const at = await owning();
    const waiting = refusal((await at.open(as("ann"))).subscribe("anns").next());
    await at.cluster.run(1000);
    await at.sql(sql, insert(1));
    expect(await at.during(waiting)).toMatch(code);
  });

  it("doctor names a subscription that its owner may not read", async () => {
    const at = await owning();
    await at.sql("REVOKE USER ann PRIVILEGES READ_TIMESERIES ON root.p");
    expect(await at.problems()).toContainEqual(expect.objectContaining({ problem: "subscription-denied" }));
  });

  it("DROP USER waits for REASSIGN OWNED, which keeps the position", async () => {
    const at = await owning();
    await at.sql(insert(1));
    expect(await refusal(at.sql("DROP USER ann"))).toMatch(
      /^USER_OWNS_QUERIES: dropping user ann would stop subscription anns/,
    );
    expect(await refusal(at.sql("REASSIGN OWNED BY ann TO eve"))).toMatch(
      /eve lacks READ_TIMESERIES .* subscription anns/,
    );
    const { affected, notes } = await at.during(at.session.execute("REASSIGN OWNED BY ann TO ben"));
    expect({ affected, notes }).toEqual({ affected: 1, notes: ["user ben now owns subscription anns"] });
    await at.sql("DROP USER ann");
    expect(await at.drain({}, "anns", await at.open(as("ben")))).toEqual(["root.p.d 1 1"]);
  });

  it("limits the subscriptions of a user and of the cluster, and the size of a batch", async () => {
    const at = await owning();
    const create = (count: number, prefix: string) =>
      Array.from({ length: count }, (_, i) => `CREATE SUBSCRIPTION ${prefix}${i} ON root.p.**`);
    expect(await refusal(at.sql("CREATE SUBSCRIPTION anns ON root.q"))).toMatch(/^SUBSCRIPTION_EXISTS/);
    expect(await refusal((await at.by("ann")).sql(...create(16, "a")))).toMatch(
      /^SUBSCRIPTION_LIMIT: user ann already has 16/,
    );
    expect(await refusal(at.sql(...create(48, "r")))).toMatch(/^SUBSCRIPTION_LIMIT: the cluster already has 64/);
    expect(await at.rows("SHOW SUBSCRIPTIONS")).toHaveLength(64);
    expect(await refusal(at.batches({ maxBytes: 10 }))).toMatch(/^REQUEST_INVALID: max_bytes is 10/);
  });
});
