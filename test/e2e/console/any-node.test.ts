/** The console behind a load balancer without session affinity: each request may reach another node. */
import { killNode, type LocalClusterState, restartNode } from "@ringtide/cli";
import type { ConsoleDownload, ConsoleSession, DownloadState, ImportState } from "@ringtide/proto";
import { eventually } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { type Answer, basic, send, UNCOMPRESSED, urlOf } from "../http/support.ts";

const PASSWORD = "a secret";
const NODES = [1, 2, 3];
const SELECT = "SELECT s FROM root.a.d";
const LARGE = "SELECT count(s) FROM root.a.d GROUP BY ([0, 900000), 1ms)";

let cluster: LocalClusterState;

const urlAt = (node: number, path: string): string => `${urlOf(cluster, "http", node - 1)}/${path}`;

/** The cookie's name has the port, which is the same for all nodes behind a load balancer. */
function headersAt(node: number, token: string | undefined): Record<string, string> {
  const cookie = `ringtide-${new URL(urlAt(node, "")).port}=${token}`;
  return { "ringtide-console": "1", ...(token !== undefined && { cookie }) };
}

function call(node: number, path: string, token?: string, body?: object | string): Promise<Answer> {
  return send(urlAt(node, path), typeof body === "object" ? JSON.stringify(body) : body, headersAt(node, token));
}

async function json<T>(...request: Parameters<typeof call>): Promise<T> {
  const { status, text } = await call(...request);
  expect(status, text).toBe(200);
  return JSON.parse(text) as T;
}

async function asRoot(sql: string, node = 1): Promise<string> {
  const { status, text } = await send(urlAt(node, "sql"), sql, basic("root", PASSWORD));
  expect(status, text).toBe(200);
  return text;
}

async function createToken(name: string): Promise<string> {
  return /rt_[\w-]+/.exec(await asRoot(`CREATE TOKEN ${name} EXPIRES 1d`))?.[0] ?? "";
}

async function logIn(node: number, user = "root", password = PASSWORD): Promise<string> {
  const { status, text, headers } = await call(node, "console/login", undefined, { user, password });
  expect(status, text).toBe(200);
  return /=([^;]+)/.exec(headers.get("set-cookie") ?? "")?.[1] ?? "";
}

const userAt = async (node: number, token: string) =>
  (await json<ConsoleSession>(node, "console/session", token)).login?.user;
const usersOf = (token: string) => Promise.all(NODES.map((node) => userAt(node, token)));
const hasEnded = (token: string) =>
  eventually("no node accepts the login", async () => (await usersOf(token)).every((user) => user === undefined));

/** Starts a query whose result is not read, and returns a function that tells whether it still runs. */
async function startUnread(node: number, token: string): Promise<() => Promise<boolean>> {
  const headers = { ...headersAt(node, token), ...UNCOMPRESSED };
  const response = await fetch(urlAt(node, "sql?consistency=weak"), { method: "POST", headers, body: LARGE });
  expect(response.status).toBe(200);
  const isRunning = async () => response.ok && (await asRoot("SHOW QUERIES", node)).includes("900000");
  expect(await isRunning()).toBe(true);
  return isRunning;
}

beforeAll(async () => {
  cluster = await startTestCluster();
  expect((await send(urlAt(1, "sql"), `ALTER USER root SET PASSWORD '${PASSWORD}'`)).status).toBe(200);
  await asRoot("INSERT INTO root.a.d(time, s) VALUES (1, 7)");
});

afterAll(() => endTestCluster(cluster));

describe("a login", () => {
  it("is valid on all nodes at once, and ends on all of them with its queries", async () => {
    const [token, other] = [await logIn(1), await logIn(1)];
    expect(await usersOf(token)).toEqual(["root", "root", "root"]);
    expect((await call(3, "console/renew", token, {})).headers.get("set-cookie")).toContain(token);
    const isRunning = await startUnread(3, token);
    expect((await call(2, "console/logout", token, {})).headers.get("set-cookie")).toContain("Max-Age=0");
    await hasEnded(token);
    await eventually("the query has ended", async () => !(await isRunning()));
    expect(await usersOf(other)).toEqual(["root", "root", "root"]);
    expect((await send(urlAt(1, "sql"), SELECT, basic("root", other))).status).toBe(401);
  });

  it("ends on all nodes with a new password", async () => {
    await asRoot(`CREATE USER ann '${PASSWORD}'`);
    const token = await logIn(2, "ann");
    expect(await userAt(3, token)).toBe("ann");
    await asRoot("ALTER USER ann SET PASSWORD 'another one'");
    await hasEnded(token);
  });

  it("with a token as its password has the token's rights, and ends with it like a live stream", async () => {
    const value = await createToken("wall");
    const token = await logIn(2, "", value);
    expect((await call(3, "sql", token, "CREATE TOKEN more EXPIRES 1d")).status).toBe(403);
    const live = await fetch(urlAt(3, "live?every_ms=3600000&q=SELECT LAST s FROM root.a.d"), {
      headers: basic("root", value),
    });
    expect(live.status).toBe(200);
    await asRoot("DROP TOKEN wall");
    await hasEnded(token);
    expect(await live.text()).toContain("UNAUTHENTICATED");
  });
});

it("a download works once, on any node", async () => {
  const token = await logIn(1);
  const prepare = async () => (await json<ConsoleDownload>(2, "console/download", token, { q: SELECT })).url;
  const [url, ended] = [await prepare(), await prepare()];
  expect((await send(urlAt(3, url))).text).toMatch(/^Time,root.a.d.s\r?\n.*,7/);
  for (const node of NODES) expect((await send(urlAt(node, url))).status).toBe(403);
  await call(3, "console/logout", token, {});
  expect(await send(urlAt(3, ended))).toMatchObject({ status: 403, text: expect.stringContaining("has ended") });
});

it("every node knows how a download has ended", async () => {
  const token = await logIn(1);
  const prepare = (q: string) => json<ConsoleDownload>(2, "console/download", token, { q });
  const stateAt = (node: number, { ticket }: ConsoleDownload) =>
    json<DownloadState>(node, "console/download-state", token, { ticket });
  const good = await prepare(SELECT);
  expect((await call(2, "sql", token, "INSERT INTO root.a.texts(time, t) VALUES (1, 'a')")).status).toBe(200);
  const bad = await prepare("SELECT avg(t) FROM root.a.texts");
  for (const { url } of [good, bad]) await send(urlAt(3, url));
  for (const node of NODES) {
    await expect.poll(() => stateAt(node, good)).toEqual({ state: "done" });
    await expect
      .poll(() => stateAt(node, bad))
      .toMatchObject({ state: "failed", error: { message: expect.stringContaining("TEXT") } });
  }
  for (const range of [{ now: 1 }, { now: "9".repeat(19) }, { now: "1", newestMs: 0.5 }])
    expect((await call(2, "console/download", token, { q: SELECT, ...range })).status).toBe(400);
});

it("an import works if each call reaches another node", async () => {
  const token = await logIn(1);
  let calls = 0;
  const next = () => (calls++ % 3) + 1;
  const file = "Time,root.a.d.s\n10,1\n11,text\n12,3\n";
  const beginning = { name: "a.csv", sizeBytes: file.length, zone: "UTC" };
  const { id } = await json<ImportState>(next(), "console/import/begin", token, beginning);
  const stateAt = (node: number, as = token) => json<Partial<ImportState>>(node, `console/import/state?id=${id}`, as);
  const isIdle = async () => (await stateAt(next())).isRunning === false;
  await json(next(), `console/import/upload?id=${id}`, token, file);
  await eventually("the preview is ready", isIdle);
  expect((await call(1, `console/import/upload?id=${id}`, token, file)).text).toContain("already sent");
  await json(3, "console/import/preview", token, { id, flags: [] });
  await eventually("the preview is ready again", isIdle);
  await json(1, "console/import/run", token, { id });
  await eventually("the file is imported", isIdle);
  expect(await stateAt(3)).toMatchObject({ written: { rows: 2, rejected: 1 } });
  expect((await call(3, `console/import/rejected?id=${id}`, token)).text).toContain("11,text");
  await asRoot(`CREATE USER ben '${PASSWORD}'`);
  expect(await stateAt(3, await logIn(3, "ben"))).toEqual({});
  await json(1, "console/import/remove", token, { id });
  expect(await Promise.all(NODES.map((node) => stateAt(node)))).toEqual([{}, {}, {}]);
});

it("without a majority, a login is valid on one node, and a logout reaches the others later", async () => {
  const [before, kept] = [await logIn(2), await logIn(2)];
  expect(await userAt(1, kept)).toBe("root");
  const value = await createToken("late");
  for (const node of [2, 3]) await killNode(cluster.directory, node);
  const [local, revoked] = [await logIn(1), await logIn(1)];
  const byToken = await logIn(1, "", value);
  for (const token of [before, revoked]) {
    const isRunning = await startUnread(1, token);
    await call(1, "console/logout", token, {});
    expect(await userAt(1, token)).toBeUndefined();
    await eventually("the query has ended", async () => !(await isRunning()));
  }
  await killNode(cluster.directory, 1);
  for (const node of [2, 3]) await restartNode(cluster.directory, node);
  await eventually("node 2 serves", async () => (await call(2, "sql", before, SELECT)).status === 200);
  // No browser calls node 1 after its restart.
  await restartNode(cluster.directory, 1);
  await eventually("node 2 has the logout", async () => (await userAt(2, before)) === undefined);
  await hasEnded(before);
  expect(await usersOf(kept)).toEqual(["root", "root", "root"]);
  expect(await usersOf(local)).toEqual(["root", undefined, undefined]);
  expect(await userAt(1, revoked)).toBeUndefined();
  expect((await call(1, "sql", byToken, "CREATE TOKEN more EXPIRES 1d")).status).toBe(403);
  await asRoot("DROP TOKEN late");
  expect(await userAt(1, byToken)).toBeUndefined();
});
