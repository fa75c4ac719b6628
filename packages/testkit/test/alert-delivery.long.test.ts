import { parseReceivers } from "@ringtide/session";
import { describe, expect, it } from "vitest";
import { backingUp } from "../../../test/support/backing-up.ts";
import type { SimHttpServer } from "../src/ports/sim-http.ts";

const rule = (name: string, receiver = "ops") =>
  `CREATE ALERT ${name} ON root.p.* WHEN last_value(t) > 90 OVER 1h EVERY 2s NOTIFY ${receiver}`;

/** A simulated node with two receivers that have the same address. */
async function notifying(
  entry: object,
  respond: (body: string, count: number) => ReturnType<SimHttpServer> = () => 200,
) {
  const at = await backingUp({ nodes: 1 });
  const { cluster } = at;
  const requests: { readonly body: string }[] = [];
  const load = () => {
    cluster.node(0).receivers = parseReceivers(JSON.stringify({ ops: entry, twin: entry }));
  };
  load();
  cluster.world.httpServers.set("service", ({ body }) => respond(body, requests.push({ body })));
  const measure = async (value: number, waitMs: number) => {
    await at.sql(`INSERT INTO root.p.oven(time, t) VALUES (now(), ${value})`);
    await cluster.run(waitMs);
  };
  const unannounced = () =>
    cluster
      .node(0)
      .node?.cluster.metaState.alertRules.filter(({ alert }) => alert.episodes[0]?.isAnnounced !== true)
      .map(({ order }) => order.name);
  return { ...at, requests, load, measure, unannounced };
}

describe("the rules of a node", () => {
  it.each([
    { entry: { teams: "http://service/" }, max: 25, windowMs: 300_000 },
    { entry: { telegram: "http://service/bot1:a", chat: 1 }, max: 20, windowMs: 60_000 },
  ])("together send at most $max messages in $windowMs ms to $entry", async ({ entry, max, windowMs }) => {
    const at = await notifying(entry);
    await at.sql(rule("a"), rule("b"), rule("c", "twin"));
    for (let ms = 0; ms < windowMs; ms += 5000) await at.measure(ms % 10_000 === 0 ? 95 : 20, 5000);
    expect(at.requests.length).toBeLessThanOrEqual(max);
    await at.measure(99, 120_000);
    expect(at.unannounced()).toEqual([]);
  });

  it("share messages, in which each of them is named", async () => {
    const at = await notifying({ discord: "http://service/" });
    const names = Array.from({ length: 40 }, (_, i) => `r${i}`);
    await at.sql(...names.map((name) => rule(name)));
    await at.measure(95, 15_000);
    expect(at.requests.flatMap(({ body }) => body.match(/(?<=FIRING )r\d+/g) ?? []).sort()).toEqual(names.sort());
    expect(at.requests.length).toBeLessThan(10);
  });

  it("are not blocked by one whose text is always rejected", async () => {
    const entry = { telegram: "http://service/bot1:a", chat: 1 };
    const at = await notifying(entry, (body) => (body.includes("FIRING c") ? 400 : 200));
    await at.sql(rule("a"), rule("b"), rule("c"), rule("d"));
    await at.measure(95, 30_000);
    expect(at.unannounced()).toEqual(["c"]);
  });

  it.each([
    ["webhook", 429, { "retry-after": "40" }],
    ["teams", 503, { "retry-after": "Thu, 01 Jan 2026 00:00:40 GMT", date: "Thu, 01 Jan 2026 00:00:00 GMT" }],
    ["discord", 200, { "x-ratelimit-remaining": "0", "x-ratelimit-reset-after": "40.5" }],
  ])("all wait after %s responds with %i and %j, even if the file changes", async (kind, status, headers) => {
    const at = await notifying({ [kind]: "http://service/" }, (_, count) =>
      count > 1 ? 200 : { status, headers, body: "" },
    );
    await at.sql(rule("a"));
    await at.measure(95, 3000);
    at.load();
    await at.sql(rule("b", "twin"));
    await at.cluster.run(35_000);
    expect(at.requests).toHaveLength(1);
    await at.cluster.run(40_000);
    expect(at.unannounced()).toEqual([]);
  });

  it("send one message a second to a webhook of Slack, after a short burst", async () => {
    const at = await notifying({ webhook: "http://service/services/T01/B01/secret" });
    await at.sql(...Array.from({ length: 20 }, (_, i) => rule(`r${i}`)));
    await at.measure(95, 5000);
    expect(at.requests.length).toBeLessThanOrEqual(3 + 5);
    await at.cluster.run(20_000);
    expect(at.unannounced()).toEqual([]);
  });

  it("send to the webhook of a workflow without delay", async () => {
    const at = await notifying({ webhook: "http://service/workflows/1/triggers/manual/paths/invoke" });
    await at.sql(...Array.from({ length: 10 }, (_, i) => rule(`r${i}`)));
    await at.measure(95, 5000);
    expect(at.requests).toHaveLength(10);
  });

  it.each(["webhook", "alertmanager"])("retry after a minute if %s asks for a longer pause", async (kind) => {
    const refusal = { status: 429, headers: { "retry-after": "6457" }, body: "" };
    const at = await notifying({ [kind]: "http://service/" }, (_, count) => (count > 1 ? 200 : refusal));
    await at.sql(rule("a"));
    await at.measure(95, 75_000);
    expect(at.unannounced()).toEqual([]);
  });

  it("name the setting for a proxy if a chat is unreachable", async () => {
    const at = await notifying({ teams: "http://service/" }, () => undefined);
    await at.sql(rule("a"));
    await expect(at.sql("TEST ALERT a")).rejects.toThrow('set "proxy"');
  });

  it("do not split a message after an outage of a chat", async () => {
    const at = await notifying({ ntfy: "http://service/topic" }, (_, count) => (count > 3 ? 200 : undefined));
    await at.sql(
      ...Array.from({ length: 20 }, (_, i) => `INSERT INTO root.p.d${i}(time, t) VALUES (now(), 95)`),
      rule("a"),
    );
    await at.cluster.run(30_000);
    expect(at.requests.map(({ body }) => body.split("\n").length)).toEqual([20, 20, 20, 20]);
  });
});

describe("the end of an episode", () => {
  async function resolved() {
    const at = await notifying({ alertmanager: "http://service/" });
    await at.sql(rule("hot"));
    await at.measure(95, 3000);
    await at.measure(20, 15_000);
    return { ...at, ends: () => at.requests.filter(({ body }) => body === at.requests[1]?.body).length };
  }

  it("is repeated to Alertmanager for 15 minutes", async () => {
    const at = await resolved();
    expect(at.ends()).toBe(2);
    await at.cluster.run(18 * 60_000);
    expect(at.ends()).toBe(16);
  });

  it("is repeated while the next episode is paused, but not after that is sent", async () => {
    const at = await resolved();
    await at.sql("PAUSE ALERT hot FOR 1h");
    await at.measure(95, 70_000);
    expect(at.ends()).toBe(3);
    await at.sql("RESUME ALERT hot");
    await at.cluster.run(70_000);
    expect(at.ends()).toBe(3);
    expect(at.unannounced()).toEqual([]);
  });

  it.each(["DROP ALERT hot", rule("hot", "twin").replace("CREATE", "CREATE OR REPLACE")])(
    "needs no repetition for an Alertmanager whose clock is behind after %s",
    async (statement) => {
      const date = new Date(0);
      const response = { status: 200, headers: { date: date.toUTCString() }, body: "" };
      const at = await notifying({ alertmanager: "http://service/" }, () => response);
      await at.sql(rule("hot"));
      await at.measure(95, 3000);
      await at.sql(statement);
      await at.cluster.run(3000);
      expect(at.requests.map(({ body }) => body).join()).toContain(`"endsAt":"${date.toISOString()}"`);
    },
  );

  it("is not repeated after the instance has fired again", async () => {
    const at = await resolved();
    await at.measure(95, 130_000);
    expect(at.ends()).toBe(2);
  });
});
