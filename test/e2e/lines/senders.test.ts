import { spawnSync } from "node:child_process";
import { connect } from "node:net";
import { text as textOf } from "node:stream/consumers";
import { addressOf, type LocalClusterState } from "@ringtide/cli";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { startInflux } from "../../support/influxdb.ts";
import { runScript } from "../../support/scripts.ts";
import { type Answer, basic, send, sendWithRetries, urlOf } from "../http/support.ts";
import { InfluxClient } from "../influxql/support.ts";

/** What real senders and dashboards send. The node is not shared, because `doctor` finds problems on it. */

const hasInflux = spawnSync("influxd", ["version"]).status === 0;
if (!hasInflux && process.env["INFLUXDB"] === "required") throw new Error("cannot compare: influxd is not on the PATH");
if (!hasInflux) console.warn("SKIPPED: the comparison of refusals with InfluxDB; it needs influxd 1.6 on the PATH");

const SECONDS = Math.floor(Date.now() / 1000);
const at = (micros: number): bigint => BigInt(SECONDS) * 1_000_000_000n + BigInt(micros) * 1000n;

let state: LocalClusterState;
let client: InfluxClient;

beforeAll(async () => {
  state = await startTestCluster({ nodes: 1 });
  client = new InfluxClient(state, "db");
  for (const sql of ["CREATE DATABASE root.day WITH TTL=1d", "CREATE USER guest 'guest-secret'"])
    expect((await send(`${urlOf(state)}/sql`, sql)).status).toBe(200);
});
afterAll(() => endTestCluster(state));

/** Returns the status and the body. */
async function write(lines: readonly string[], path = "/write?db=db", headers = {}): Promise<string> {
  const { status, text } = await sendWithRetries(client.url + path, lines.join("\n"), headers);
  return `${status} ${text}`.trim();
}

const get = (q: string, headers = {}): Promise<Answer> =>
  send(`${client.url}/query?${new URLSearchParams({ db: "db", q })}`, undefined, headers);

describe("different times within one millisecond", () => {
  it("are a partial write, whose counts match what can be read", async () => {
    const answer = await write(Array.from({ length: 900 }, (_, i) => `fast v=${i} ${at(667 * i)}`));
    expect(answer).toMatch(
      /^400 .*partial write: .* 600 points were written.*line 2: root.db.fast.v overwrites the value of line 1.*timestamp_precision=ms.*dropped=300"/,
    );
    expect(await client.rows("SELECT count(v) FROM fast")).toEqual([[0, 600]]);
  });

  it.each([
    ["in any order", [`a v=1 ${at(5)}`, `a v=1 ${at(9000)}`, `a v=2 ${at(0)}`]],
    ["with tags in another order", [`b,x=1,y=2 v=1 ${at(1)}`, `b,y=2,x=1 v=2 ${at(2)}`]],
    ["with one common field", [`c u=1,v=1 ${at(1)}`, `c x=1 ${at(2)}`, `c v=2,w=2 ${at(2)}`]],
    ["before 1970", ["d v=1 -1", "d v=2 -1000000"]],
    ["with a repeated line", [`e v=1 ${at(1)}`, `e v=2 ${at(2)}`, `e v=3 ${at(2)}`]],
    ["in different batches", [...Array.from({ length: 70_000 }, (_, i) => `f v=1 ${at(1000 * i)}`), `f v=2 ${at(1)}`]],
  ])("are found %s", async (_, lines) => expect(await write(lines)).toMatch(/^400 .*overwrites.*dropped=1"/));

  it.each(["/api/v2/write?bucket=db&precision=us", "/api/v3/write_lp?db=db"])("are found by %s", async (path) => {
    expect(await write([`g v=1 ${SECONDS}000001`, `g v=2 ${SECONDS}000002`], path)).toMatch(
      /^400 .*partial write.*overwrites/,
    );
  });

  it("are no error if only a repeat of the same time replaces a value", async () => {
    const lines = [`h v=1 ${at(1)}`, `h v=2 ${at(1)}`, `h w=1 ${at(2)}`, `h,t=1 v=1 ${at(3)}`, `h v=1 ${at(1001)}`];
    expect([await write(lines), await write(lines)]).toEqual(["204", "204"]);
  });
});

it("reports each line that is older than the TTL, and names precision for January 1970", async () => {
  const old = await write([`m v=1,w=1 ${SECONDS - 200_000}`, `m v=2 ${SECONDS}`], "/write?db=day&precision=s");
  expect(old).toMatch(
    /^400 .*partial write: .*1 point was written: line 1: .*points beyond retention policy dropped=1"/,
  );
  expect(old).not.toContain("1970");
  expect(await client.rows("SELECT v FROM day..m")).toEqual([[SECONDS * 1000, 2]]);
  for (const zeros of ["", "000", "000000"])
    expect(await write([`m v=1 ${SECONDS}${zeros}`], "/write?db=day&precision=n")).toMatch(
      /^400 .*January 1970.*precision/,
    );
});

it.each(["/write?db=units", "/api/v2/write?bucket=units"])(
  "%s refuses a recent time in another unit than nanoseconds, and writes the other lines",
  async (path) => {
    for (const [zeros, unit] of Object.entries({ "": "s", "000": "ms", "000000": "us" }))
      expect(await write([`m v=1 ${SECONDS}${zeros}`, `m v=2 ${at(0)}`, "m v=3 5000000"], path)).toMatch(
        new RegExp(`^400 .*2 points were written.*add precision=${unit} to the URL`),
      );
    expect(await client.rows("SELECT v FROM units..m")).toEqual([
      [5, 3],
      [SECONDS * 1000, 2],
    ]);
  },
);

it("doctor reports collisions between requests, and times in 1970 without a TTL", async () => {
  for (const line of [`single v=1 ${at(1)}`, `single v=2 ${at(2)}`, `early v=1 ${SECONDS}000`])
    expect(await write([line], "/write?db=db&precision=n")).toBe("204");
  const { code, out } = await runScript("nodetool.sh", [
    "-p",
    `${addressOf(state.nodes[0]?.rpc ?? "").port}`,
    "doctor",
  ]);
  const text = out.replaceAll(/\n +/g, " ");
  expect(text).toMatch(/times-collide: .*root.db.single.v .*earlier request.*timestamp_precision=ns/);
  expect(text).toMatch(/times-in-1970: .*precision=ms: root.db.early/);
  expect(code).toBe(1);
});

it("setup offers nanoseconds", async () => {
  const { out } = await runScript("setup.sh", ["node", "--help"]);
  expect(out).toContain("timestamp_precision=ns");
});

describe("a final refusal", () => {
  const guest = basic("guest", "guest-secret");

  it.each([
    ["field type conflict", ["t v=1 0", 't v="x" 1000000'], "db=db", {}],
    ["field type conflict", [...Array<string>(20).fill("bad"), "t v=1 0", "t v=true 1000000"], "db=db", {}],
    ["unable to parse", ["t v=18446744073709551615u"], "db=db", {}],
    ["unable to parse", ["t v=1 1", "t v=1 2"], "db=db", {}],
    ["unable to parse", ["t v=1"], "db=db&precision=d", {}],
    ["user is not authorized to write to database", ["t v=1"], "db=db", guest],
    ["authorization failed", ["t v=1"], "db=db", basic("guest", "wrong")],
  ])("%# says '%s', on which clients do not retry", async (phrase, lines, query, headers) => {
    expect(await write(lines, `/write?${query}`, headers)).toMatch(new RegExp(`^40. .*${phrase}`));
  });

  it("does not quote the phrase on which Telegraf retries", async () => {
    expect(await write(['log text="database not found",n='])).toMatch(/^400 .*database_not_found/);
  });

  it.skipIf(!hasInflux)("has the status, phrases and count of InfluxDB", async () => {
    const theirs = new InfluxClient(await startInflux(), "day");
    await theirs.series("CREATE DATABASE day WITH DURATION 1d");
    const marksOf = (text: string) =>
      text.match(/^\d+|partial write|field type conflict|points beyond retention policy|dropped=\d+/g);
    for (const lines of [
      ["k v=1"],
      ["k v=1 1"],
      ["k v=1,w=1 1", "k v=2 2", "k v=3"],
      ['k v="x"', "k,t=1 v=1"],
      ["k v=1,time=1"],
    ]) {
      const { status, text } = await send(`${theirs.url}/write?db=day`, lines.join("\n"));
      expect(marksOf(await write(lines, "/write?db=day"))).toEqual(marksOf(`${status} ${text}`));
    }
  });
});

it("stores a field called time under another name", async () => {
  expect(await write(["named time=5,v=1 0", "both time=5,time_=6 0"])).toBe("204");
  expect(await client.series("SELECT * FROM named; SELECT * FROM both")).toMatchObject([
    { columns: ["time", "time_", "v"], values: [[0, 5, 1]] },
    { columns: ["time", "time_", "time__"], values: [[0, 6, 5]] },
  ]);
});

it("runs CREATE DATABASE by GET for a program, but not for a browser", async () => {
  expect((await get("CREATE DATABASE program", { "user-agent": "okhttp/4.12.0" })).status).toBe(200);
  for (const headers of [
    { "user-agent": "Mozilla/5.0" },
    { "accept-language": "en" },
    { referer: "http://other.example.com/" },
    { origin: "http://other.example.com" },
    { "sec-fetch-site": "cross-site" },
    { "sec-fetch-site": "none" },
  ])
    expect([400, 403]).toContain((await get("CREATE DATABASE page", headers)).status);
  const names = (await client.rows("SHOW DATABASES")).flat();
  expect([names.includes("program"), names.includes("page")]).toEqual([true, false]);
});

it.each(['"v"::field = 1', '"v"::field > 5', "5 < abs(v::float)"])("SHOW ignores %s, and says so", async (test) => {
  await write(["shown,host=a,dc=eu v=1 0", "shown,host=b,dc=us v=1 0"]);
  const { results } = await client.ask(`SHOW TAG VALUES FROM shown WITH KEY = host WHERE ${test} AND dc::tag = 'eu'`);
  expect(results).toMatchObject([
    { series: [{ values: [["host", "a"]] }], messages: [{ text: expect.stringContaining("ignored") }] },
  ]);
});

it("answers a query with an absolute target after a half-close", async () => {
  await write(["half v=7 0"]);
  const socket = connect(addressOf(state.nodes[0]?.influx ?? ""));
  socket.end(`GET ${client.url}/query?db=db&q=SELECT+v+FROM+half HTTP/1.0\r\n\r\n`);
  expect(await textOf(socket)).toMatch(/^HTTP\/1.1 200 .*,7\]\]/s);
});

describe("a dashboard's list of hosts", () => {
  const hosts = Array.from({ length: 601 }, (_, i) => `web-${1000 + i}.production.example.com`);
  const fifty = hosts.slice(0, 50).join("|");
  beforeAll(() =>
    write([...hosts.map((host) => `cpu,host=${host} v=1 0`), ...hosts.slice(0, 51).map((host) => `${host} v=1 0`)]),
  );

  it("is answered by GET with 600 hosts, compressed", async () => {
    const list = hosts.slice(1).join("|").replaceAll(".", "\\.");
    const { status, headers, text } = await get(`SELECT v FROM cpu WHERE host =~ /^(${list})$/ GROUP BY host`);
    expect([status, headers.get("content-encoding"), text.match(/"host"/g)?.length]).toEqual([200, "gzip", 600]);
  });

  it.each([
    ["SELECT v FROM cpu WHERE host =~ /^(LIST)$/ GROUP BY host", 50],
    ["SELECT v FROM cpu WHERE host !~ /^(LIST)(:\\d+)?$/ GROUP BY host", 551],
    ["SELECT v FROM /^(LIST)$/", 50],
    ["SELECT /^(LIST|v)$/ FROM cpu GROUP BY /^(host|LIST)$/", 601],
    ["SHOW MEASUREMENTS WITH MEASUREMENT =~ /^(LIST)$/", 50],
    ["SHOW TAG VALUES FROM cpu WITH KEY =~ /LIST|host/ WHERE host =~ /^(LIST)$/", 50],
  ])("is answered in %s", async (q, rows) => {
    expect(await client.rows(q.replaceAll("LIST", fifty))).toHaveLength(rows);
  });
});
