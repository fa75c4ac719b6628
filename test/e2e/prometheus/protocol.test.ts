import { addressOf, type LocalClusterState } from "@ringtide/cli";
import { operate } from "@ringtide/client";
import { concatBytes } from "@ringtide/common";
import { snappyHead } from "@ringtide/common/node";
import { eventually, SEED, SeededRandom } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import {
  field,
  integerField,
  type Labels,
  labelField,
  type Matcher,
  queryField,
  readRequest,
  readResults,
  type Sample,
  SNAPPY_HEADERS,
  sampleField,
  seriesField,
  snappy,
  type TimeSeries,
  writeRequest,
} from "../../support/prometheus-messages.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";
import { type Answer, basic, send, sendWithRetries, urlOf } from "../http/support.ts";

const MIB = 1024 * 1024;
const T = 1_800_000_000_000;

type Headers = Readonly<Record<string, string>>;

let state: LocalClusterState;
beforeAll(async () => {
  const flags = { memory_budget_bytes: String(128 * MIB), query_memory_bytes: String(4 * MIB), max_series: "5000" };
  state = await startTestCluster({ nodes: 1, flags });
});
afterAll(() => endTestCluster(state));

function post(path: string, body: Uint8Array, headers: Headers = {}): Promise<Answer> {
  return sendWithRetries(urlOf(state) + path, body, { ...SNAPPY_HEADERS, ...headers });
}

async function write(db: string, series: readonly TimeSeries[]): Promise<void> {
  expect(await post(`/api/v1/write?db=${db}`, writeRequest(series))).toMatchObject({ status: 204, text: "" });
}

async function readAt(url: string, body: Uint8Array, headers: Headers = {}): Promise<TimeSeries[][]> {
  const response = await fetch(url, { method: "POST", body, headers: { ...SNAPPY_HEADERS, ...headers } });
  if (response.status !== 200) throw new Error(`${response.status} ${await response.text()}`);
  expect(response.headers.get("content-encoding")).toBe("snappy");
  return readResults(new Uint8Array(await response.arrayBuffer()));
}

async function read(db: string, body = readRequest([]), headers: Headers = {}): Promise<TimeSeries[]> {
  return (await readAt(`${urlOf(state)}/api/v1/read?db=${db}`, body, headers)).flat();
}

async function sql(statement: string): Promise<string> {
  const { status, text } = await send(`${urlOf(state)}/sql?time_format=ms`, statement);
  expect(status, text).toBe(200);
  return text.replaceAll("\r", "").trim();
}

function series(name: string, labels: Labels = {}, samples: readonly Sample[] = [[T, 1]]): TimeSeries {
  return { labels: { __name__: name, ...labels }, samples };
}

function expectSame(actual: readonly TimeSeries[], expected: readonly TimeSeries[]): void {
  expect(new Set(actual)).toEqual(new Set(expected));
}

it("reads the series of sites with their site as a label", async () => {
  for (const site of ["a", "b"])
    await sql(`INSERT INTO root.site:${site}.fleet.up.job:node(time, value) VALUES (${T}, 1.0)`);
  expectSame(await read("fleet"), [series("up", { job: "node", site: "a" }), series("up", { job: "node", site: "b" })]);
});

describe("a write", () => {
  it("stores a series where line protocol would, on both ports and under InfluxDB's paths", async () => {
    const up = (value: number) => series("up", { job: "node", instance: "10.0.0.7:9100" }, [[T + value, value]]);
    expect((await post("/api/v1/write", writeRequest([up(1)]))).status).toBe(204);
    const influx = `${urlOf(state, "influx")}/api/v1/prom`;
    expect((await sendWithRetries(`${influx}/write`, writeRequest([up(2)]), SNAPPY_HEADERS)).status).toBe(204);
    const line = `up,job=node,instance=10.0.0.7:9100 value=3 ${T + 3}`;
    await sendWithRetries(`${urlOf(state)}/write?db=prometheus&precision=ms`, line);
    expect(await sql('SELECT sum(value) FROM root.prometheus.up."instance:10.0.0.7:9100".job:node')).toMatch(/\n6/);
    const samples = [1, 2, 3].flatMap((value) => up(value).samples);
    expect(await readAt(`${influx}/read?db=prometheus`, readRequest([]))).toEqual([[{ ...up(1), samples }]]);
    expect((await post("/api/v1/write?db=kept&rp=week", writeRequest([up(1)]))).status).toBe(204);
    expect(await read("kept&rp=week")).toEqual([up(1)]);
  });

  it("keeps every value, time and label", async () => {
    const values = [0, -0, Number.NaN, 1 / 0, -1 / 0, 5e-324, 0.1, "stale", 2 ** 63] as const;
    const odd = { time: "t", value: "v", device: "sda", stale: "s", "a.b": 'x."y"\n\\', "%3A:": "é🌡\0\u0001`*" };
    const all = [
      series(
        "job:up:rate5m",
        odd,
        values.map((value, i): Sample => [T + i, value]),
      ),
      series("time", {}, [
        [-T, 1],
        [-1, 2],
        [0, 3],
      ]),
      series("time", { le: "+Inf" }),
      series("time", { le: "1.0" }),
      series("time", { le: "1" }),
      series("only_ended", {}, [[T, "stale"]]),
      series("long", { text: "x".repeat(5000) }),
    ];
    for (let repeat = 0; repeat < 2; repeat++) await write("odd", all);
    expectSame(await read("odd"), all);
    await sql("FLUSH");
    expectSame(await read("odd"), all);
  });

  it("keeps stale markers out of the values", async () => {
    await write("ended", [
      series("m", {}, [
        [T, 1],
        [T + 1, "stale"],
        [T + 2, 3],
      ]),
    ]);
    expect(await sql("SELECT avg(value), count(value), count(stale) FROM root.ended.m")).toMatch(/\n2(\.0)?,2,1$/);
  });

  it("takes labels in any order, omits empty ones, and lets the later sample win", async () => {
    const [name, a, b] = [labelField("__name__", "m"), labelField("a", "1"), labelField("b", "2")];
    const fields = [
      field(1, b, name, a, labelField("c", ""), sampleField([T + 2, 1])),
      field(1, sampleField([T + 1, 2]), name, a, b),
      field(1, name, a, sampleField([T, 4])),
      field(1, name, a, sampleField([T, 3]), b, field(9, "unknown")),
      field(1, name, a, b, sampleField([T + 2, 5])),
    ];
    // The second time, the labels are cached. The last order makes the cache expect a shorter list.
    for (const order of [
      [0, 1, 2, 3, 4],
      [0, 1, 2, 3, 4],
      [0, 3, 4],
    ]) {
      const message = concatBytes(order.map((at) => fields[at] as Uint8Array));
      expect((await post("/api/v1/write?db=order", snappy(message))).status).toBe(204);
    }
    expectSame(await read("order"), [
      series("m", { a: "1" }, [[T, 4]]),
      series("m", { a: "1", b: "2" }, [
        [T, 3],
        [T + 1, 2],
        [T + 2, 5],
      ]),
    ]);
  });

  it("of many batches is complete", async () => {
    const many = series(
      "m",
      {},
      Array.from({ length: 70_000 }, (_, i): Sample => [T + i, i]),
    );
    await write("many", [many, series("n")]);
    expect(await read("many")).toEqual([many, series("n")]);
  });

  // These lengths are encoded like a byte order mark.
  it.each([32_639, 32_766])("of %i bytes is not taken for UTF-16", async (length) => {
    const own = seriesField(series(`m${length}`));
    const message = concatBytes([own, field(9, "x".repeat(length - own.length - 4))]);
    expect(message).toHaveLength(length);
    expect((await post("/api/v1/write?db=marks", snappy(message))).status).toBe(204);
    expect(await read("marks")).toContainEqual(series(`m${length}`));
  });

  it("skips metadata, exemplars and native histograms, and counts them", async () => {
    const name = labelField("__name__", "m");
    const message = [field(3, "a"), field(1, name, field(3), field(3)), field(1, name, field(4), field(4), field(4))];
    for (const parts of [message, []])
      expect((await post("/api/v1/write?db=skips", snappy(concatBytes(parts)))).status).toBe(204);
    const { protocols } = await operate(addressOf(state.nodes[0]?.rpc ?? ""), { do: "protocols" });
    const { adjusted = [] } = protocols.find(({ protocol }) => protocol === "prometheus") ?? {};
    const counts = Object.fromEntries(adjusted.map(({ reason, count }) => [reason, count]));
    expect(counts).toEqual({ metadataSkipped: 1, exemplarSkipped: 2, histogramSkipped: 3 });
  });
});

describe("a series that cannot be written", () => {
  const name = labelField("__name__", "m");
  const sample = sampleField([T, 1]);
  const deep = Array.from({ length: 2100 }, (_, i) => labelField(`l${i}`, "1"));
  const CASES: readonly (readonly [what: string, fields: readonly Uint8Array[], says: RegExp])[] = [
    ["no name", [labelField("a", "1"), sample], /\{a="1"\}: the label __name__ is missing/],
    ["no labels", [sample], /__name__ is missing/],
    ["a repeated label", [name, labelField("a", "1"), labelField("a", "2\n"), sample], /the label a is repeated/],
    ["an empty label name", [name, labelField("", "1"), sample], /a label has no name/],
    ["invalid UTF-8", [name, labelField("a", Uint8Array.of(0xff)), sample], /not valid UTF-8/],
    ["a long path", [name, labelField("a", "x".repeat(17_000)), sample], /limit is 16384.*PATH_INVALID/],
    ["huge labels", [name, labelField("a", "x".repeat(MIB)), sample], /shorter labels.*PATH_INVALID/],
    ["too many labels", [name, ...deep, sample], /PATH_INVALID/],
    ["a time after 9999", [name, sampleField([T * 1000, 1])], /TIME_OUT_OF_RANGE/],
    ["a time beyond 2^53", [name, sampleField([-(2 ** 60), 1])], /TIME_OUT_OF_RANGE/],
    ["another type", [labelField("__name__", "text"), sample], /root.bad.text.value.*TYPE_MISMATCH/],
    ["an expired time", [labelField("__name__", "brief"), sampleField([1, 1])], /older than the TTL of root.bad.brief/],
  ];

  beforeAll(async () => {
    await sql("INSERT INTO root.bad.text(time, value) VALUES (1, 'a')");
    await sql("SET TTL TO root.bad.brief 1d");
  });

  it.each(CASES)("for %s is named on one line, and the others are written", async (what, fields, says) => {
    const others = [series("before", { what }), series("after", { what })] as const;
    const message = concatBytes([seriesField(others[0]), field(1, ...fields), seriesField(others[1])]);
    const { status, text } = await post("/api/v1/write?db=bad", snappy(message));
    expect([status, text]).toEqual([400, expect.stringMatching(/^refused 1 of 3 samples, and wrote 2\. .*\n$/)]);
    expect(text).toMatch(says);
    expectSame(await read("bad", readRequest([["what", "=", what]])), others);
  });
});

describe("a body that cannot be read", () => {
  const good = seriesField(series("m"));
  const manyBatches = seriesField(
    series(
      "m",
      {},
      Array.from({ length: 70_000 }, (_, i): Sample => [T + i, i]),
    ),
  );
  const goodAnd = (...bytes: readonly number[]) => snappy(concatBytes([good, Uint8Array.from(bytes)]));
  const badLabel = field(1, field(1, Uint8Array.of(0x0a, 9)), sampleField([T, 1]));
  const V2 = { "content-type": "application/x-protobuf;proto=io.prometheus.write.v2.Request" };
  const CASES: readonly (readonly [string, Uint8Array, number, RegExp, Headers?])[] = [
    ["nothing", new Uint8Array(0), 400, /not valid Snappy/],
    ["no compression", good, 400, /not valid Snappy/],
    ["a truncated block", snappy(good).subarray(0, -3), 400, /not valid Snappy/],
    ["a false length", concatBytes([snappyHead(30 * MIB), Uint8Array.of(0, 1)]), 400, /claims to decompress/],
    ["a truncated field", goodAnd(0x0a, 100, 1), 400, /not a valid prometheus.WriteRequest.*at byte \d+/],
    ["a field of 4 GiB", goodAnd(0x0a, 255, 255, 255, 255, 15), 400, /Protocol Buffers/],
    ["a wrong wire type", goodAnd(0x08, 1), 400, /unexpected field 1/],
    ["nested groups", goodAnd(...Array<number>(10_000).fill(0x2b)), 400, /group/],
    ["a bad label", snappy(concatBytes([good, badLabel])), 400, /Protocol Buffers/],
    ["a bad label after many batches", snappy(concatBytes([manyBatches, badLabel])), 400, /Protocol Buffers/],
    ["a claim of 4 GiB", snappyHead(2 ** 32 - 1), 413, /32.0 MiB: lower max_samples_per_send/],
    ["33 MiB", new Uint8Array(33 * MIB), 413, /32.0 MiB: lower max_samples_per_send/],
    ["version 2.0", snappy(field(4, "")), 415, /protobuf_message: prometheus.WriteRequest/, V2],
    ["zstd", snappy(good), 415, /snappy/, { "content-encoding": "zstd" }],
    ["gzip", snappy(good), 415, /snappy/, { "content-encoding": "gzip" }],
  ];

  it.for(CASES)("is refused, and writes nothing: %s", async ([, body, status, says, headers = {}]) => {
    expect(await post("/api/v1/write?db=unread", body, headers)).toMatchObject({
      status,
      text: expect.stringMatching(says),
    });
    expect(await read("unread")).toEqual([]);
  });

  it("is no reason for other routes to take Snappy", async () => {
    expect((await post("/write?db=unread", snappy(good))).status).toBe(415);
  });

  it("is never an internal error, whichever byte is changed", async () => {
    const random = new SeededRandom(SEED);
    const messages = { write: seriesField(series("m", { a: "1" })), read: queryField([["a", "=~", "(1|2)"]], 0, T) };
    for (const [route, message] of Object.entries(messages))
      for (let at = 0; at < message.length; at++)
        for (const body of [snappy(message.with(at, random.below(256))), snappy(message).with(at, random.below(256))])
          expect([200, 204, 400, 413], `${route} ${at}`).toContain(
            (await post(`/api/v1/${route}?db=fuzz`, body)).status,
          );
  });

  it("waits for memory if many expand at once, while other writes go on", async () => {
    const bomb = snappy(concatBytes([field(9, new Uint8Array(31 * MIB)), Uint8Array.of(0)]));
    const bombs = Array.from({ length: 16 }, () => send(`${urlOf(state)}/api/v1/write`, bomb, SNAPPY_HEADERS));
    await write("beside", [series("m")]);
    for (const { status, text } of await Promise.all(bombs))
      expect(`${status} ${text}`).toMatch(/^400 .*Protocol Buffers|^503 .*OVERLOADED/);
    expect(await read("beside")).toEqual([series("m")]);
  });
});

describe("a read", () => {
  const ALL = [
    series("up"),
    series("up", { job: "node" }),
    series("up", { job: "nodes", device: "sda" }),
    series("up", { job: "a\nb" }),
    series("upper", { job: "node" }),
    series("down", { job: "x' OR 1=1 --" }),
  ];
  const hosts = Array.from({ length: 3000 }, (_, i) => `host\\.${i}`).join("|");
  beforeAll(() => write("match", ALL));

  it.each<readonly [readonly Matcher[], readonly number[]]>([
    [[["__name__", "=", "up"]], [0, 1, 2, 3]],
    [[["__name__", "=", "absent"]], []],
    [[["__name__", "=", ""]], []],
    [[["__name__", "!=", "up"]], [4, 5]],
    [[["__name__", "=~", "up|down"]], [0, 1, 2, 3, 5]],
    [
      [
        ["__name__", "=~", "up.*"],
        ["__name__", "!~", "up"],
      ],
      [4],
    ],
    [[["__name__", "=~", `${hosts}|down`]], [5]],
    [[["job", "=", "node"]], [1, 4]],
    [[["job", "=", "x' OR 1=1 --"]], [5]],
    [[["job", "=", ""]], [0]],
    [[["job", "!=", "node"]], [0, 2, 3, 5]],
    [[["job", "=~", "node|ode"]], [1, 4]],
    [[["job", "=~", "|nodes"]], [0, 2]],
    [[["job", "=~", "a.b"]], [3]],
    [[["job", "!~", "node.*"]], [0, 3, 5]],
    [[["job", "=~", `${hosts}|nodes`]], [2]],
    [[["job", "!~", `${hosts}|node.?`]], [0, 3, 5]],
    [[["device", "=", "sda"]], [2]],
    [
      [
        ["device", "=", ""],
        ["job", "=~", "n.*"],
      ],
      [1, 4],
    ],
    [[["absent", "=", "x"]], []],
    [[["absent", "!=", "x"]], [0, 1, 2, 3, 4, 5]],
    [[["\0path", "!=", ""]], []],
  ])("matches as Prometheus does: case %#", async (matchers, expected) => {
    expectSame(
      await read("match", readRequest(matchers)),
      ALL.filter((_, at) => expected.includes(at)),
    );
  });

  it("lets no dot match a line break for Prometheus 2", async () => {
    expect(await read("match", readRequest([["job", "=~", "a.b"]]), { "user-agent": "Prometheus/2.42.0" })).toEqual([]);
  });

  it("includes both bounds, and answers each query of a request", async () => {
    const at = (...times: readonly number[]) =>
      series(
        "m",
        {},
        times.map((time): Sample => [T + time, time]),
      );
    await write("bounds", [at(1, 2, 3, 4)]);
    const queries = [queryField([], T + 2, T + 3), queryField([], T + 3, T + 2), queryField([], T + 4, T + 4)];
    const results = await readAt(`${urlOf(state)}/api/v1/read?db=bounds`, snappy(concatBytes(queries)));
    expect(results).toEqual([[at(2, 3)], [], [at(4)]]);
  });

  it("sees the first stale marker of a metric at once", async () => {
    await write("fresh", [series("m")]);
    expect(await read("fresh", readRequest([["__name__", "=", "m"]]))).toEqual([series("m")]);
    await write("fresh", [series("m", {}, [[T + 1, "stale"]])]);
    expect(await read("fresh", readRequest([["__name__", "=", "m"]]))).toEqual([
      series("m", {}, [
        [T, 1],
        [T + 1, "stale"],
      ]),
    ]);
  });

  it("joins data from InfluxDB with later samples, and reads the numbers of other writers", async () => {
    const lines = ["m,__name__=m,a=1 value=1 1", "m,__name__=m,a=1 value=2 2", "m,__name__=m,a=1 value=4 4"];
    const others = ["m,a=2 value=7i 1", 'm,a=3 value="text" 1', "n other=1 1"];
    await sendWithRetries(`${urlOf(state)}/write?db=moved&precision=ms`, [...lines, ...others].join("\n"));
    await write("moved", [
      series("m", { a: "1" }, [
        [2, 2],
        [3, 3],
      ]),
    ]);
    expectSame(await read("moved"), [
      series(
        "m",
        { a: "1" },
        [1, 2, 3, 4].map((time): Sample => [time, time]),
      ),
      series("m", { a: "2" }, [[1, 7]]),
    ]);
  });

  it("converts times to and from nanoseconds", async () => {
    const url = urlOf(await sharedCluster({ profile: "nanoseconds" }));
    const written = series("m", {}, [
      [-1, 1],
      [T, 2],
    ]);
    const tooLate = series("m", {}, [[T * 10, 3]]);
    const { text } = await sendWithRetries(`${url}/api/v1/write`, writeRequest([written, tooLate]), SNAPPY_HEADERS);
    expect(text).toMatch(/^refused 1 of 3 .*out of range at the precision ns/);
    await sendWithRetries(`${url}/write?db=prometheus`, `m value=3 ${T + 1}000001\nm value=4 ${T + 1}999999`);
    expect(await readAt(`${url}/api/v1/read`, readRequest([], -1, T + 1))).toEqual([
      [{ ...written, samples: [...written.samples, [T + 1, 4]] }],
    ]);
  });

  it.each<readonly [string, Uint8Array, RegExp]>([
    ["an invalid pattern", readRequest([["a", "=~", "("]]), /^400 error parsing regexp/],
    ["only streamed chunks", snappy(field(2, Uint8Array.of(1))), /^400 .*add SAMPLES/],
    ["an unknown matcher", snappy(field(1, field(3, integerField(1, 4)))), /^400 .*ReadRequest.*unknown type 4/],
    ["too many queries", snappy(concatBytes(Array(101).fill(field(1)))), /^400 .*more than 100 queries/],
    ["invalid Snappy", Uint8Array.of(5, 1, 1), /^400 .*not valid Snappy/],
    ["a claim of 4 GiB", snappyHead(2 ** 32 - 1), /^413 /],
  ])("refuses %s", async (_, body, says) => {
    await expect(read("match", body)).rejects.toThrow(says);
  });

  it("fails instead of returning less than was asked for", async () => {
    await write("large", [
      series(
        "m",
        {},
        Array.from({ length: 200_000 }, (_, i): Sample => [T + i, i]),
      ),
    ]);
    await expect(read("large")).rejects.toThrow(/^400 .*query_memory_bytes.*QUERY_TOO_LARGE/);
    expect((await read("large", readRequest([], T, T + 99_999)))[0]?.samples).toHaveLength(100_000);
  });

  it.each(["query?query=up", "query_range", "labels", "label/job/values", "series"])(
    "of PromQL is refused in Prometheus's format: %s",
    async (path) => {
      const { status, text } = await send(`${urlOf(state)}/api/v1/${path}`);
      expect([status, JSON.parse(text)]).toEqual([
        400,
        { status: "error", errorType: "bad_data", error: expect.stringContaining("remote_read") },
      ]);
    },
  );
});

it("respects passwords, tokens and privileges", async () => {
  await write("own", [series("secret")]);
  await sql("CREATE USER scraper 'password1'");
  await sql("GRANT USER scraper PRIVILEGES INSERT_TIMESERIES, READ_TIMESERIES ON root.own.m.**");
  const [token] = /rt_[\w-]+/.exec(await sql("CREATE TOKEN t FOR USER scraper EXPIRES NEVER")) ?? [];
  const bearer = { authorization: `Bearer ${token}` };
  const status = async (headers: Headers, ...names: readonly string[]) =>
    (await post("/api/v1/write?db=own", writeRequest(names.map((name) => series(name, { a: "1" }))), headers)).status;
  expect(await status(basic("scraper", "wrong"), "m")).toBe(401);
  expect(await status(bearer, "other")).toBe(403);
  expect(await status(bearer, "other", "m")).toBe(400);
  expect(await status(basic("scraper", "password1"), "m")).toBe(204);
  expect(await read("own", readRequest([]), bearer)).toEqual([series("m", { a: "1" })]);
  expectSame(await read("own"), [series("m", { a: "1" }), series("secret")]);
  await expect(read("match", readRequest([]), bearer)).rejects.toThrow(/^403 /);
  await sql("DROP TOKEN t FOR USER scraper");
  await eventually("the token has ended", async () => (await status(bearer, "m")) === 401);
  await expect(read("own", readRequest([]), bearer)).rejects.toThrow(/^401 /);
});

it("asks the sender to repeat a write in read-only mode", async () => {
  await sql("SET SYSTEM TO READONLY");
  const { status, headers } = await send(`${urlOf(state)}/api/v1/write`, writeRequest([series("m")]), SNAPPY_HEADERS);
  await sql("SET SYSTEM TO WRITABLE");
  expect([status, headers.has("retry-after")]).toEqual([503, true]);
});

it("doctor notes a database whose series would never expire", async () => {
  const notes = async () => JSON.stringify(await operate(addressOf(state.nodes[0]?.rpc ?? ""), { do: "doctor" }));
  await write("growing", [series("m")]);
  expect(await notes()).toContain("ALTER DATABASE root.growing WITH TTL=");
  await sql("SET TTL TO root.growing 36500d");
  expect(await notes()).not.toContain("ALTER DATABASE root.growing");
  await sql("ALTER DATABASE root.growing WITH EXPIRE_SERIES=false");
  expect(await notes()).toContain("ALTER DATABASE root.growing WITH EXPIRE_SERIES=true");
});

it("at max_series, refuses new series and writes the existing ones", async () => {
  const pods = Array.from({ length: 6000 }, (_, i) => series("m", { pod: String(i) }));
  await write("limit", [series("old")]);
  await post("/api/v1/write?db=limit", writeRequest(pods));
  let added = 0;
  // The limit does not count writes that are under way.
  await eventually("new series are refused", async () => {
    return (await post("/api/v1/write?db=limit", writeRequest([series(`new${added++}`)]))).status === 400;
  });
  const old = series("old", {}, [[T + 1, 2]]);
  const { status, text } = await post("/api/v1/write?db=limit", writeRequest([series("last"), old]));
  expect([status, text]).toEqual([400, expect.stringMatching(/^refused 1 of 2 .*SERIES_LIMIT/)]);
  expect(await read("limit", readRequest([], T + 1))).toEqual([old]);
});
