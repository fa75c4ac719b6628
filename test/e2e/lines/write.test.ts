import { once } from "node:events";
import { readFileSync } from "node:fs";
import { request as httpRequest, type IncomingMessage } from "node:http";
import { text as textOf } from "node:stream/consumers";
import { gzipSync } from "node:zlib";
import { killNode, type LocalClusterState } from "@ringtide/cli";
import { connect, type Session } from "@ringtide/client";
import { nameOfPlainNode, splitPath, tagOfNode } from "@ringtide/common";
import { amount, checksSpeed } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { endTestCluster, NO_TIMEOUTS, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { type Answer, basic, send, sendWithRetries, urlOf } from "../http/support.ts";

/** Two nodes with one replica each, so that the first knows only some devices. The last test kills the second. */

let state: LocalClusterState;
let session: Session;

beforeAll(async () => {
  const flags = { max_sessions_per_user: "3", max_statements_per_user: "2" };
  state = await startTestCluster({ nodes: 2, replicas: 1, flags });
  session = await connect({ addresses: rpcAddresses(state), ...NO_TIMEOUTS });
});

afterAll(async () => {
  await session.close();
  await endTestCluster(state);
});

const post = (path: string, body: string | Uint8Array, headers = {}): Promise<Answer> =>
  send(urlOf(state, "influx") + path, body, headers);
const linesOf = (count: number, line: (i: number) => string): string =>
  Array.from({ length: count }, (_, i) => line(i)).join("\n");
const errorOf = ({ text }: Answer): string => (JSON.parse(text) as { error: string }).error;

function write(db: string, body: string | Uint8Array, headers = {}): Promise<Answer> {
  return sendWithRetries(`${urlOf(state, "influx")}/write?db=${encodeURIComponent(db)}&precision=ms`, body, headers);
}

async function written(db: string, body: string | Uint8Array, headers = {}): Promise<void> {
  expect(await write(db, body, headers)).toMatchObject({ status: 204, text: "" });
}

async function rows(sql: string): Promise<unknown[][]> {
  const all = await (await session.execute(sql)).toArray();
  return all.map(({ time, values }) => (time === undefined ? [...values] : [Number(time), ...values]));
}

async function points(pattern: string): Promise<number> {
  return (await rows(`SELECT count(*) FROM ${pattern}`)).flat().reduce<number>((sum, count) => sum + Number(count), 0);
}

async function metric(name: string): Promise<number> {
  const { text } = await send(`${urlOf(state)}/metrics`);
  const lines = text.split("\n").filter((line) => new RegExp(`^ringtide_${name}`).test(line));
  return lines.reduce((sum, line) => sum + Number(line.split(" ").at(-1)), 0);
}

describe("a write", () => {
  it("works in each version, with its precisions, on both ports", async () => {
    const paths = [
      "/write?db=v&precision=s",
      "/api/v2/write?org=o&bucket=v/autogen&precision=us",
      "/api/v3/write_lp?db=v",
    ];
    const times = ["1700000001", "1700000002000000", "1700000003000"];
    await written("v", "m v=0 0");
    for (const [i, path] of paths.entries()) {
      expect((await post(path, gzipSync(`m v=${i} ${times[i]}`), { "content-encoding": "gzip" })).status).toBe(204);
      expect((await send(urlOf(state) + path, "")).status).toBe(204);
    }
    expect(await rows("SELECT v FROM root.v.m WHERE time > 0")).toEqual(
      [0, 1, 2].map((i) => [1700000001000 + 1000 * i, i]),
    );
  });

  it("returns names and tags exactly", async () => {
    const [db, name] = ['my.db "x"\n%3A:🌡', `a.b"'%25:\\n\`*🌡`];
    await written(db, `${name},${name}\\==${name}\\\nx ${name}\\==1 1`);
    const series = (await rows("SHOW TIMESERIES")).map(([path]) => splitPath(String(path)));
    const [, , measurement = "", tag = "", field = ""] =
      series.find(([, one = ""]) => nameOfPlainNode(one) === db) ?? [];
    expect([nameOfPlainNode(measurement), tagOfNode(tag), nameOfPlainNode(field)]).toEqual([
      name,
      [`${name}=`, `${name}\\\nx`],
      `${name}=`,
    ]);
    expect((await send(`${urlOf(state)}/query?q=show+databases`)).text).toContain(JSON.stringify([db]));
  });

  it.each([0, 30, 60_000])("lets the later of two points win, field by field, with %i lines between", async (count) => {
    for (const time of [1, 2]) {
      const between = linesOf(count, (i) => `m${count} a=0,b=0,c=0 ${10 + i}`);
      await written("twice", `m${count} a=1,b=1 ${time}\n${between}\nm${count} b=2,c=2 ${time}`);
      expect(await rows(`SELECT a, b, c FROM root.twice.m${count} WHERE time = ${time}`)).toEqual([[time, 1, 2, 2]]);
    }
  });

  it("takes a new fleet, sparse fields and concurrent requests within the limits of one user", async () => {
    const devices = amount(2000, 10_000);
    await written(
      "fleet",
      linesOf(devices, (i) => `cpu,host=h${i} ${linesOf(10, (f) => `f${f}=1.5`).replaceAll("\n", ",")} 1`),
    );
    expect(await rows("COUNT TIMESERIES root.fleet.**")).toEqual([
      [expect.toSatisfy((count) => Number(count) === 10 * devices)],
    ]);
    await written(
      "sparse",
      linesOf(300, (i) => `m f${i}="${i}" ${i}`),
    );
    await Promise.all(Array.from({ length: 30 }, (_, i) => written("sparse", `n,i=${i % 3} v=1 ${i}`)));
    expect(await points("root.sparse.**")).toBe(330);
  });

  it("counts truncated times, skipped fields and expired rows", async () => {
    await session.execute("CREATE DATABASE root.old");
    await session.execute("SET TTL TO root.old 3600000");
    const counts = (): Promise<number[]> =>
      Promise.all(["timeTruncated", "valueSkipped", "expired"].map((how) => metric(`protocol_adjusted_total.*${how}`)));
    const before = await counts();
    expect((await post("/write?db=old", "m v=1,v=1 1000001\nm v=1 2000000\nm v=2")).status).toBe(400);
    expect((await counts()).map((count, i) => count - (before[i] ?? 0))).toEqual([1, 1, 2]);
  });

  it.runIf(checksSpeed)("needs no more memory for a body of ten times the size", async () => {
    const peakKiB = async (count: number): Promise<number> => {
      const chunk = linesOf(10_000, (i) => `m,d=${i % 10} a=1.5,b=2.5,c=3.5,text="${"x".repeat(60)}" ${i}`);
      const request = httpRequest(`${urlOf(state)}/write?db=big&precision=ms`, { method: "POST" });
      for (let i = 0; i < count; i++) if (!request.write(`${chunk}\n`)) await once(request, "drain");
      const [response] = (await once(request.end(), "response")) as [IncomingMessage];
      expect([response.statusCode, await textOf(response)]).toEqual([204, ""]);
      return Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${state.nodes[0]?.pid}/status`, "utf8"))?.[1]);
    };
    // Both sizes write the same total, because the memory of the storage engine grows with the data.
    let small = 0;
    for (let i = 0; i < 10; i++) small = await peakKiB(50);
    const large = await peakKiB(500);
    console.info(`peak memory: ${small} KiB for 10 × 50 MB, ${large} KiB for 500 MB`);
    expect(large).toBeLessThan(1.25 * small);
  });
});

describe("a field of another type", () => {
  const fleet = (fields: string, time: number): string => linesOf(8, (i) => `m,d=${i} ${fields} ${time}`);

  it("is converted if nothing is lost, and otherwise refused by name", async () => {
    for (let i = 0; i < 8; i++)
      for (const type of ["DOUBLE", "INT64", "INT32", "FLOAT", "STRING"])
        await session.execute(`CREATE TIMESERIES root.types.m.d:${i}.${type.toLowerCase()}_ WITH DATATYPE=${type}`);
    await written("types", fleet('double_=1i,int64_=2,int32_=3u,float_=0.5,string_="s"', 1));
    const answer = await write("types", fleet("double_=9007199254740993i,int64_=2.5,int32_=4,float_=1i", 2));
    expect(answer.status).toBe(400);
    expect(errorOf(answer)).toContain("line 8: root.types.m.d:7.double_ is DOUBLE, but the value is 9007199254740993");
    for (let i = 0; i < 8; i++)
      expect(await rows(`SELECT double_, int64_, int32_, float_, string_ FROM root.types.m.d:${i}`)).toEqual([
        [1, 1, 2n, 3, 0.5, "s"],
        [2, null, null, 4, 1, null],
      ]);
  });

  it("is widened within one body, and judged by the series if that exists", async () => {
    await written("mixed", `${fleet("v=1i", 1)}\n${fleet("v=1.5", 2)}`);
    expect(errorOf(await write("mixed", `${fleet('v="x"', 3)}\n${fleet("v=4i", 4)}`))).toMatch(
      /8 lines have errors.*line 1: .* is DOUBLE/,
    );
    expect((await rows("SELECT v FROM root.mixed.m.*")).map((row) => [...new Set(row)])).toEqual([[1], [2, 1.5], [4]]);
  });

  it("is accepted once its series has been deleted", async () => {
    // A smaller integer would let the fraction widen the series.
    await written("again", fleet("v=9007199254740993i", 1));
    expect((await write("again", fleet("v=1.5", 2))).status).toBe(400);
    await session.execute("DELETE TIMESERIES root.again.**");
    await written("again", fleet("v=1.5", 2));
  });
});

describe("bad input", () => {
  const body = linesOf(36, (i) => ["m v=1 1", "m v= 2", "m v=true 3"][i % 3] as string);

  it("is counted, and its first ten lines are named in each version's form", async () => {
    const v1 = await write("bad", body);
    expect(v1.status).toBe(400);
    expect(errorOf(v1)).toMatch(
      /^partial write: 24 lines have errors, 12 points were written.*line 2: unable to parse 'm v= 2'/,
    );
    expect(errorOf(v1).match(/line \d+/g)).toEqual([2, 3, 5, 6, 8, 9, 11, 12, 14, 15].map((line) => `line ${line}`));
    const v2 = await post("/api/v2/write?bucket=bad&precision=ms", body);
    expect([v2.status, JSON.parse(v2.text)]).toEqual([400, { code: "invalid", message: errorOf(v1) }]);
    const { data } = JSON.parse((await post("/api/v3/write_lp?db=bad", body)).text) as { data: readonly object[] };
    expect([data.length, data[0]]).toEqual([
      10,
      { original_line: "m v= 2", line_number: 2, error_message: "field v: missing field value" },
    ]);
    expect(await metric('protocol_refused_total.*"line".*REQUEST_INVALID')).toBeGreaterThanOrEqual(36);
  });

  it("does not block other lines with a long path, a long line, a late time or a name that an alias has", async () => {
    await session.execute("CREATE TIMESERIES root.others.m.v(nick) WITH DATATYPE=DOUBLE");
    const bad = [
      `n ${"f".repeat(16_380)}=1,v=1 1`,
      `n s="${"x".repeat(2_000_000)}" 2`,
      "n v=1 1700000000000000000",
      "m v=1,nick=1,w=3 4",
    ];
    const answer = await write("others", [...bad, linesOf(20, (i) => `n,d=${i} v=1 5`)].join("\n"));
    expect([answer.status, errorOf(answer).match(/line \d+:/g)]).toEqual([400, ["line 1:", "line 2:", "line 3:"]]);
    expect(await points("root.others.n.*")).toBe(20);
    expect(await rows("SELECT v, w FROM root.others.m")).toEqual([[4, 1, 3]]);
  });

  it("does not count the fields of a line with a bad time against the written points", async () => {
    expect(errorOf(await write("late", "m v=1 1\nm v=1,w=2 1700000000000000000"))).toMatch(/, 1 point was written/);
  });

  it("does not block other lines with a device that can have no storage group", async () => {
    await session.execute("CREATE DATABASE root.deep.m");
    expect(errorOf(await write("deep", "n v=1 1\nm v=1 1"))).toMatch(
      /1 line has errors, 1 point was written: line 1: .*is not in any database/,
    );
  });

  it("ends a request whose line has no end, before the body ends", async () => {
    const request = httpRequest(`${urlOf(state)}/write?db=v`, { method: "POST" });
    request.write(`endless v=1\n${"x".repeat(5 * 2 ** 20)}`);
    const [response] = (await once(request, "response")) as [IncomingMessage];
    expect([response.statusCode, await textOf(response)]).toEqual([413, expect.stringContaining("line 2 is longer")]);
    request.destroy();
    expect(await points("root.v.endless")).toBe(1);
  });

  it("that expands like a gzip bomb gets 413", async () => {
    const bomb = gzipSync(`#${"x".repeat(2 ** 16)}\n`.repeat(1024));
    const answer = await post("/write?db=v", bomb, { "content-encoding": "gzip" });
    expect(answer).toMatchObject({ status: 413, text: expect.stringMatching(/gzip|expand/) });
  });

  it("that stalls gets 503, and does not delay other writes", async () => {
    const request = httpRequest(`${urlOf(state)}/write?db=v`, { method: "POST" });
    const responded = once(request, "response");
    request.write("stalled v=1");
    await written("v", "beside v=1 1");
    const [response] = (await responded) as [IncomingMessage];
    expect([response.statusCode, await textOf(response)]).toEqual([503, expect.stringContaining("has sent nothing")]);
    request.destroy();
    expect(await rows("SHOW TIMESERIES root.v.stalled.*")).toEqual([]);
  });

  it.each([
    ["/write", "database is required"],
    ["/api/v2/write?db=x", "bucket is required"],
    ["/write?db=x&precision=d", "invalid precision"],
    [`/write?db=${"x".repeat(600)}`, "database name is longer"],
    ["/api/v3/write_lp?db=x&accept_partial=false", "commit separately"],
  ])("in request %# gets 400", async (path, problem) => {
    expect(await post(path, "")).toMatchObject({ status: 400, text: expect.stringContaining(problem) });
  });
});

it("answers InfluxDB's probes, and changes nothing on a browser's GET", async () => {
  const ping = await send(`${urlOf(state, "influx")}/ping`);
  expect([ping.status, ping.headers.get("x-influxdb-version")]).toEqual([204, expect.stringMatching(/^1\.8/)]);
  expect(JSON.parse((await send(`${urlOf(state, "influx")}/health`)).text)).toMatchObject({ status: "pass" });
  expect(
    (await send(`${urlOf(state)}/query?q=CREATE+DATABASE+x`, undefined, { "user-agent": "Mozilla/5.0" })).status,
  ).toBe(400);
});

it("responds with 503 while the cluster is read-only, even if a line is bad", async () => {
  await session.execute("SET SYSTEM TO READONLY");
  const answer = await post("/write?db=v", "bad\nm v=1");
  await session.execute("SET SYSTEM TO WRITABLE");
  expect([answer.status, answer.headers.has("retry-after")]).toEqual([503, true]);
  // Telegraf drops a batch if the error has these words, whatever the status.
  expect(answer.text).not.toMatch(/partial write|unable to parse/);
});

it("lets a user who may only insert start Telegraf and write, also after a password change", async () => {
  await session.execute("CREATE USER agent 'first-secret'");
  await session.execute("GRANT USER agent PRIVILEGES INSERT_TIMESERIES ON root.telegraf");
  await session.execute("GRANT USER agent PRIVILEGES INSERT_TIMESERIES ON root.v.own");
  const agent = basic("agent", "first-secret");
  await written("v", "own v=1 1", agent);
  for (const _ of ["new", "existing"])
    expect(await post("/query", 'q=CREATE+DATABASE+"telegraf"', agent)).toMatchObject({
      status: 200,
      text: '{"results":[{"statement_id":0}]}\n',
    });
  expect((await post("/query", "q=CREATE+DATABASE+other", agent)).status).toBe(403);
  expect(errorOf(await write("v", "m v=1 1\nown v=2 2", agent))).toMatch(
    /^partial write.*line 1: user agent needs .* on root.v.m.v/,
  );
  expect((await write("forbidden", "m v=1 1", agent)).status).toBe(403);
  expect(await rows("SHOW DATABASES root.forbidden")).toEqual([]);
  await session.execute("ALTER USER agent SET PASSWORD 'second-secret'");
  await written("v", "own v=3 3", basic("agent", "second-secret"));
  expect((await write("v", "own v=4 4", agent)).status).toBe(401);
  expect(await points("root.v.own")).toBe(3);
});

it("responds with 503 instead of waiting for a group without a leader", async () => {
  await killNode(state.directory, 2);
  const sinceMs = performance.now();
  const answer = await post(
    "/write?db=v",
    linesOf(50, (i) => `m,d=${i} v=1`),
  );
  if (checksSpeed) expect(performance.now() - sinceMs).toBeLessThan(4000);
  expect([answer.status, answer.headers.has("retry-after")]).toEqual([503, true]);
});
