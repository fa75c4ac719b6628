/** Live values in virtual time. test/e2e/http/live.test.ts has real connections and a browser. */

import { assert, sleep } from "@ringtide/common";
import type { HttpRequest } from "@ringtide/http";
import type { ServingNode } from "@ringtide/session";
import { describe, expect, it } from "vitest";
import { backingUp, refusal } from "../../../test/support/backing-up.ts";
import { LiveRoute } from "../src/live/live-route.ts";

const LAST = "SELECT LAST * FROM root.p";
const insert = (series: string, time: number, value: string | number): string =>
  `INSERT INTO root.p.d(time, ${series}) VALUES (${time}, ${value})`;
const row = (series: string, time: number, value: unknown, type = "DOUBLE") => ({
  series: `root.p.d.${series}`,
  time,
  value,
  type,
});

async function started(nodes = 1) {
  const site = await backingUp({ nodes });
  const { cluster, during } = site;
  const { clock } = site.process;
  await site.sql(insert("a", 1, 1.5), insert("b", 1, "true"));
  const { node, config } = cluster.node(0);
  assert(node !== undefined, "the node has started");
  // Simulated nodes have no HTTP port, so the test calls the route itself.
  const counts = { queries: 0 };
  const calls = { nowMs: 0, inserted: () => {}, failed: () => {}, done: () => void counts.queries++ };
  const route = new LiveRoute({ clock, config, calls });
  /** Returns a function that reads the next event, as its name and data. */
  const live = async (q = LAST, user = "", password = "", others = {}) => {
    const principal = await during(node.sessions.logIn({ user, password, from: "test:1", endpoint: "http" }));
    const query = new URLSearchParams({ q, time_format: "ms", ...others });
    const request = { query, signal: new AbortController().signal, header: (_) => undefined } as HttpRequest;
    const { body } = await during(route.handle(request, { node: node as unknown as ServingNode, principal }));
    const pieces = (body as AsyncIterable<string>)[Symbol.asyncIterator]();
    await pieces.next();
    return async (): Promise<unknown[]> => {
      const { value = "end" } = await during(pieces.next());
      const [, name, data = ""] = /^event: (\w+)\ndata: (.*)\n\n$/.exec(value) ?? [];
      return name === undefined ? [value] : [name, JSON.parse(data)];
    };
  };
  const watch = async (sql = LAST, user = "", password = "") => {
    const { session } = await during(cluster.connect(user === "" ? {} : { user, password }));
    const events = session.watch(sql);
    return (): Promise<unknown[]> =>
      during(events.next()).then(
        ({ value }) => (value === undefined ? ["end"] : Object.values(value)),
        (error: unknown) => ["error", { error }],
      );
  };
  return { ...site, clock, counts, live, watch };
}

describe.each(["live", "watch"] as const)("%s", (way) => {
  it("reports new, overwritten and deleted points, and new and deleted series", async () => {
    const site = await started();
    const next = await site[way]();
    expect(await next()).toEqual(["snapshot", [row("a", 1, 1.5), row("b", 1, true, "BOOLEAN")]]);
    for (const [statement, ...event] of [
      [insert("a", 2, 1.5), "change", [row("a", 2, 1.5)]],
      [insert("a", 2, 7), "change", [row("a", 2, 7)]],
      ["DELETE FROM root.p.d.a WHERE time > 1", "change", [row("a", 1, 1.5)]],
      [insert("c", 1, "'x\n\nevent: y'"), "change", [row("c", 1, "x\n\nevent: y", "TEXT")]],
      ["DELETE TIMESERIES root.p.d.b", "remove", ["root.p.d.b"]],
      ["DELETE TIMESERIES root.p.d.*", "remove", ["root.p.d.a", "root.p.d.c"]],
    ] as const) {
      await site.sql(statement);
      expect(await next(), statement).toEqual(event);
    }
  });

  it.each([
    ["REVOKE USER viewer PRIVILEGES READ_TIMESERIES ON root.p", "NO_PERMISSION"],
    ["ALTER USER viewer SET PASSWORD 'another-secret'", "UNAUTHENTICATED"],
  ])("ends after %s", async (statement, code) => {
    const site = await started();
    await site.sql("CREATE USER viewer 'viewer-secret'", "GRANT USER viewer PRIVILEGES READ_TIMESERIES ON root.p");
    const next = await site[way](LAST, "viewer", "viewer-secret");
    await next();
    await site.sql(statement, insert("a", 2, 2));
    expect(await next()).toMatchObject(["error", { error: { code } }]);
    expect(await next()).toEqual(["end"]);
  });
});

it("/live binds `params` in each of its queries, and refuses a placeholder without a value", async () => {
  const { live, sql } = await started();
  const q = "SELECT LAST $name FROM root.p.d WHERE time >= $since";
  const next = await live(q, "", "", { params: JSON.stringify({ name: { identifier: "a" }, since: 1 }) });
  expect(await next()).toEqual(["snapshot", [row("a", 1, 1.5)]]);
  await sql(insert("b", 2, "false"), insert("a", 2, 7));
  expect(await next()).toEqual(["change", [row("a", 2, 7)]]);
  await expect(live(q, "", "", { params: '{"since": 1}' })).rejects.toThrow("parameter $name");
});

it("/live runs no query for a stalled reader, skips what it missed, and sends comments while nothing changes", async () => {
  const { live, sql, during, clock, counts } = await started();
  const next = await live();
  await next();
  for (const time of [2, 3, 4]) {
    await sql(insert("a", time, time));
    await during(sleep(clock, 3000));
  }
  expect(counts.queries).toBe(1);
  expect(await next()).toEqual(["change", [row("a", 4, 4)]]);
  expect(await next()).toEqual([": keep-alive\n\n"]);
  expect(counts.queries).toBeOneOf([16, 17]);
});

it("/live leaves streams for other users", async () => {
  const { live, sql } = await started();
  await sql("CREATE USER viewer 'viewer-secret'", "GRANT USER viewer PRIVILEGES READ_TIMESERIES ON root.p");
  const open = () => live(LAST, "viewer", "viewer-secret");
  for (let count = 0; count < 48; count++) await open();
  expect(await refusal(open())).toMatch(/^OVERLOADED.*user viewer.*48/);
  const next = await live();
  expect(await next()).toContain("snapshot");
});

it("watch survives the loss of its node, and both say when values may be stale", async () => {
  const { live, watch, sql, cluster, during } = await started(3);
  const { session } = await during(cluster.connect({}));
  const events = session.watch(LAST);
  await during(events.next());
  const home = cluster.nodes.find(({ node }) => node?.cluster.self === session.cluster.nodeId);
  assert(home !== undefined, "the session has a node");
  const streams = [await live(), await watch()];
  for (const next of streams) await next();
  for (const position of [1, 2]) cluster.node(position).kill();
  for (const next of streams) {
    let event = await next();
    if (event.length === 1) event = await next();
    expect(event).toEqual(["notes", [expect.stringMatching(/behind|stale/)]]);
  }
  for (const position of [1, 2]) cluster.node(position).start();
  await cluster.runUntil(() => cluster.nodes.every(({ state }) => state === "runs"), 60_000, "all nodes run");
  await sql(insert("a", 2, 2));
  home.kill();
  expect((await during(events.next())).value).toEqual({ kind: "change", rows: [row("a", 2, 2)] });
});

it("watch runs only SELECT LAST, and ends with its signal or its session", async () => {
  const { cluster, during, rows, clock } = await started();
  const { session } = await during(cluster.connect({}));
  for (const statement of [insert("a", 9, 9), "SELECT a FROM root.p.d", "SELECT last(a) FROM root.p.d"])
    expect(await refusal(during(session.watch(statement).next()))).toContain("only SELECT LAST");
  expect(await rows("SELECT a FROM root.p.d")).toEqual(["1 1.5"]);
  expect(await refusal(session.watch(LAST, { everyMs: 99 }).next())).toContain("from 100 to");

  const abort = new AbortController();
  const aborted = session.watch(`/* now */ ${LAST} WHERE time > ?`, { parameters: [0], signal: abort.signal });
  const closed = session.watch(LAST, { everyMs: 3_600_000 });
  await during(Promise.all([aborted.next(), closed.next()]));
  const ends = Promise.all([refusal(aborted.next()), closed.next()]);
  abort.abort(new Error("enough"));
  await during(sleep(clock, 1));
  await during(session.close());
  expect(await during(ends)).toEqual([expect.stringContaining("enough"), { done: true, value: undefined }]);
});
