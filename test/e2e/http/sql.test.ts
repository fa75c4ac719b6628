import { once } from "node:events";
import { request as httpRequest, type IncomingMessage } from "node:http";
import { addressOf, killNode, type LocalClusterState } from "@ringtide/cli";
import { eventually } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { caughtUp, endTestCluster, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { runScript } from "../../support/scripts.ts";

/** Tests /sql on three nodes. The last test kills two of them. */

let state: LocalClusterState;

beforeAll(async () => {
  state = await startTestCluster({ flags: { max_sessions_per_user: "2" } });
  await run("INSERT INTO root.web.d(time, s) VALUES (1, 1.5), (2, 2.5)");
});

afterAll(() => endTestCluster(state));

const urlOf = (path: string, node = 0): string => `http://${state.nodes[node]?.http}${path}`;

/** Sends the body as `curl -d` does. */
function post(body: string | Uint8Array, parameters = "", node = 0): Promise<Response> {
  const headers = { "content-type": "application/x-www-form-urlencoded" };
  return fetch(urlOf(`/sql?${parameters}`, node), { method: "POST", headers, body });
}

const get = (sql: string, method = "GET") => fetch(urlOf(`/sql?q=${encodeURIComponent(sql)}`), { method });

async function run(sql: string, parameters = "", node = 0): Promise<string> {
  const response = await post(sql, parameters, node);
  const text = await response.text();
  expect(response.status, text).toBe(200);
  return text;
}

const linesOf = (text: string): unknown[] =>
  text
    .trimEnd()
    .split("\n")
    .map((line): unknown => JSON.parse(line));

const notesOf = ({ headers }: Response): unknown => JSON.parse(headers.get("ringtide-notes") ?? "[]");

async function errorOf(sent: Promise<Response>) {
  const response = await sent;
  const { error } = (await response.json()) as { error: { code: string; message: string; details: object } };
  return { status: response.status, ...error };
}

const ROWS = "Time,root.web.d.s\n1970-01-01T00:00:00.001Z,1.5\n1970-01-01T00:00:00.002Z,2.5\n";

describe("params", () => {
  const json = (fields: object, parameters = "") => run(JSON.stringify(fields), parameters);

  it("come in a JSON body, a form or the URL", async () => {
    const q = "SELECT s FROM root.web.$d WHERE s IN ($values)";
    const params = { d: { identifier: "d" }, values: [1.5, 2.5] };
    expect(await json({ q, params, zone: "UTC", timeout_ms: 60_000 })).toBe(ROWS);
    const form = String(new URLSearchParams({ q, params: JSON.stringify(params), zone: "UTC" }));
    expect(await run(form)).toBe(ROWS);
    expect(await (await fetch(urlOf(`/sql?${form}`))).text()).toBe(ROWS);
  });

  it("keep their places when the catalog finds operators in names", async () => {
    await run("INSERT INTO root.bound.d(time, a, b) VALUES (1, 5, 2)");
    const q = "SELECT a-b+$x AS v FROM root.bound.d WHERE a*$y > b-$x AND $a = 5";
    expect(await json({ q, params: { x: -1, y: 2, a: { identifier: "a" } } }, "time_format=ms")).toMatch(
      /^Time,v\n1,2(\.0)?\n$/,
    );
  });

  it("are stored with a continuous query, and masked in the error of a password", async () => {
    const q = "CREATE CQ bound BEGIN SELECT avg(a) INTO root.bound.e(a) FROM $from GROUP BY ($every) END";
    await json({ q, params: { from: { path: "root.bound.d" }, every: { duration: "1h" } } });
    expect(await run("SHOW CQS")).toContain("FROM root.bound.d GROUP BY (1h)");
    await run("DROP CQ bound");
    const { message } = await errorOf(post(JSON.stringify({ q: "CREATE USER jo ? ?", params: ["secret", "secret"] })));
    expect(message).not.toContain("secret");
  });

  it("are refused with their cause", async () => {
    const q = "SELECT s FROM root.web.d WHERE s IN ($v)";
    const start = `{"q": "${q}", "params": {"v": `;
    const refusals = [
      [JSON.stringify({ q }), "parameter $v of the statement: it has no value"],
      [JSON.stringify({ q, parameters: {} }), "'parameters' is not a parameter of /sql"],
      [JSON.stringify({ params: {} }), "the statement is missing"],
      [`${start}NaN}}`, "the body is not valid JSON"],
      [`${start}${"[".repeat(1e6)}`, "nested more than 64 levels"],
      [`${start}[${"1,".repeat(2e6)}1]}}`, "too many values"],
      [`${start}[${"1,".repeat(70_000)}1]}}`, "more than 65535 values"],
      [`${start}"${"x".repeat(2e6)}"}}`, "more than 1048576 characters"],
    ] as const;
    for (const [body, message] of refusals)
      expect(await errorOf(post(body))).toMatchObject({ status: 400, message: expect.stringContaining(message) });
  });
});

describe("a request", () => {
  it("has any statement as its body, however an editor saved it", async () => {
    const untidy = "\ufeff-- 100% & more\r\nSELECT s\r\nFROM root.web.d WHERE s + 1 > 2;\r\n";
    expect(await run(untidy, "zone=UTC")).toBe(ROWS);
  });

  it("may be a real form", async () => {
    expect(await run(String(new URLSearchParams({ zone: "UTC", q: "SELECT s FROM root.web.d" })))).toBe(ROWS);
  });

  it("is rejected as a multipart form, which `curl -F` sends", async () => {
    const body = new FormData();
    body.set("q", "SHOW VERSION");
    const error = await errorOf(fetch(urlOf("/sql"), { method: "POST", body }));
    expect(error).toMatchObject({
      status: 400,
      code: "REQUEST_INVALID",
      message: expect.stringContaining("multipart"),
    });
  });

  it("reads and writes times in its zone, even if the plus sign is not escaped", async () => {
    expect(await run("SELECT s FROM root.web.d WHERE time = 1970-01-01T08:00:00.002", "zone=+08:00")).toBe(
      "Time,root.web.d.s\n1970-01-01T08:00:00.002+08:00,2.5\n",
    );
  });

  it.each([
    ["fromat=csv", "'fromat' is not a parameter"],
    ["format=xml", "format is 'xml': use csv, json"],
    ["format=csv&format=json", "format is given twice"],
    ["consistency=one", "consistency is 'one'"],
    ["timeout_ms=5s", "timeout_ms is '5s'"],
    ["timeout_ms=9999999999", "timeout_ms is '9999999999'"],
    ["time_format=", "time_format is ''"],
    ["zone=Mars/Base", "'Mars/Base' is not a time zone"],
    ["format=json&for_spreadsheets=true", "for_spreadsheets needs format=csv"],
    ["q=FLUSH", "another in the parameter q"],
  ])("with %s is rejected by name", async (parameters, message) => {
    const error = await errorOf(post("SHOW VERSION", parameters));
    expect(error).toMatchObject({ status: 400, message: expect.stringContaining(message) });
  });

  it("is rejected if it is empty, too long or not UTF-8", async () => {
    const insert = (text: string) => `INSERT INTO root.web.latin(time, s) VALUES (1, '${text}')`;
    expect(await errorOf(post(" \n"))).toMatchObject({ status: 400, message: expect.stringContaining("is missing") });
    expect(await errorOf(post(Buffer.from(insert("ä"), "latin1")))).toMatchObject({ status: 400 });
    expect(await errorOf(post(`q=${insert("%E4")}`))).toMatchObject({ status: 400, code: "REQUEST_INVALID" });
    expect(await errorOf(post(insert("a".repeat(5_000_000))))).toMatchObject({ status: 413 });
    expect(await run("COUNT TIMESERIES root.web.latin")).toMatch(/\n0\n$/);
  });

  it("learns the place of an error in its statement", async () => {
    expect(await errorOf(post("SELECT s\r\nFROM root.web.d\r\nWHER s > 1"))).toMatchObject({
      status: 400,
      code: "SQL_SYNTAX",
      message: expect.stringMatching(/^line 3:1: /),
      details: { line: 3, column: 1, length: 4 },
    });
  });

  it("is not asked to retry the undo of a deletion that does not exist", async () => {
    expect(await errorOf(post("UNDO DELETION 99999"))).toMatchObject({ status: 400, code: "DELETION_NOT_FOUND" });
  });

  it("gets 503 with Retry-After for a write to a read-only cluster", async () => {
    await run("SET SYSTEM TO READONLY");
    const response = await post("INSERT INTO root.web.other(time, s) VALUES (1, 1)");
    await run("SET SYSTEM TO WRITABLE");
    expect(response.headers.get("retry-after")).toMatch(/^\d+$/);
    expect(await errorOf(Promise.resolve(response))).toMatchObject({ status: 503, code: "READ_ONLY" });
  });
});

describe("GET", () => {
  it.each(["SELECT s FROM root.web.d", "EXPLAIN ANALYZE SELECT s FROM root.web.d", "SHOW DEVICES", "LIST USER"])(
    "runs %s",
    async (sql) => {
      const response = await get(sql);
      expect([response.status, response.headers.get("content-type")]).toEqual([200, "text/csv; charset=utf-8"]);
      expect(await response.text()).toMatch(/.\n.+\n/);
    },
  );

  it("runs SHOW MEASUREMENT COLUMNS", async () => {
    const sql = "SHOW MEASUREMENT COLUMNS root.web";
    const response = await get(sql);
    expect([response.status, await response.text()]).toEqual([200, await run(sql)]);
  });

  it("changes nothing", async () => {
    const into = "SELECT s INTO root.web.copy(s) FROM root.web.d";
    const insert = "INSERT INTO root.web.copy(time, s) VALUES (1, 1)";
    for (const sql of [into, insert, "DELETE FROM root.web.d.s", "KILL ALL QUERIES", "TRACING ON", "FLUSH"]) {
      expect(await errorOf(get(sql)), sql).toMatchObject({ status: 405, message: expect.stringContaining("POST") });
      expect((await get(sql, "HEAD")).status).toBe(405);
    }
    expect(await errorOf(get(`EXPLAIN ANALYZE ${into}`))).toMatchObject({ status: 400 });
    expect(await run("COUNT TIMESERIES root.web.copy")).toMatch(/\n0\n$/);
    expect(await run("SELECT s FROM root.web.d", "zone=UTC")).toBe(ROWS);
  });
});

describe("a result", () => {
  const NAME = '"a.b,""c"" 100%=🌡"';
  const TEXT = '=1+1,"x"\r\n%41 🌡';
  const SELECT = `SELECT f, i, b, day, stamp, bytes, ${NAME} FROM root.web.all`;

  beforeAll(async () => {
    await run("CREATE ALIGNED TIMESERIES root.web.all(f FLOAT, i INT64, day DATE, stamp TIMESTAMP)");
    await run(`INSERT INTO root.web.all(time, f, i, b, day, stamp, bytes, ${NAME}) VALUES
      (1, 0.1, 9223372036854775807, true, '2024-02-29', 1000, X'CAFE', '${TEXT}'),
      (2, NaN, null, null, null, null, null, '')`);
  });

  it("in CSV equals the output of the shell", async () => {
    const { host, port } = addressOf(state.nodes[0]?.rpc ?? "");
    const statements = [
      SELECT,
      `${SELECT} ORDER BY TIME DESC`,
      "SELECT LAST * FROM root.web.**",
      "SELECT * FROM root.web.** ALIGN BY DEVICE",
      "SELECT count(s) FROM root.web.d",
      "SHOW TIMESERIES root.web",
    ];
    for (const forSpreadsheets of [false, true]) {
      const flags = ["-h", host, "-p", String(port), "--format", "csv", "--zone", "Asia/Kolkata"];
      const more = forSpreadsheets ? ["--for-spreadsheets"] : [];
      const shell = await runScript("start-cli.sh", [...flags, ...more, "-e", statements.join(";")]);
      const parameters = `zone=Asia/Kolkata&for_spreadsheets=${forSpreadsheets}`;
      const texts = await Promise.all(statements.map((sql) => run(sql, parameters)));
      expect(shell).toMatchObject({ code: 0, out: texts.join("") });
    }
  });

  it("in JSON has its columns, exact values and a summary", async () => {
    const types = { f: "FLOAT", i: "INT64", b: "BOOLEAN", day: "DATE", stamp: "TIMESTAMP", bytes: "BLOB" };
    const columns = Object.entries({ ...types, [NAME]: "TEXT" }).map(([name, type]) => ({
      name: `root.web.all.${name}`,
      type,
    }));
    const [first, second] = ["1970-01-01T00:00:00.001Z", "1970-01-01T00:00:00.002Z"];
    expect(linesOf(await run(SELECT, "format=json&zone=UTC"))).toEqual([
      { columns: [{ name: "Time", type: "TIMESTAMP" }, ...columns], zone: "UTC", precision: "ms" },
      [first, 0.1, "9223372036854775807", true, "2024-02-29", "1970-01-01T00:00:01.000Z", "0xcafe", TEXT],
      [second, "NaN", null, null, null, null, null, ""],
      { rows: 2, notes: [] },
    ]);
    expect(linesOf(await run("SELECT stamp FROM root.web.all", "format=json&time_format=s"))[1]).toEqual([0.001, 1]);
  });

  it("warns of formulas, of paths without series, and of expired rows", async () => {
    expect(notesOf(await post(SELECT))).toEqual([expect.stringContaining("for_spreadsheets=true")]);
    expect(notesOf(await post(SELECT, "for_spreadsheets=true"))).toEqual([]);
    expect(notesOf(await post("SELECT * FROM root.wbe.*"))).toEqual([expect.stringContaining("did you mean")]);
    await run("CREATE DATABASE root.brief WITH TTL=3600000");
    const insert = "INSERT INTO root.brief.d(time, s) VALUES (1, 1)";
    await eventually("the group knows the TTL", async () => (await post(insert)).headers.has("ringtide-notes"));
    const response = await post(insert);
    expect([response.headers.get("ringtide-affected"), await response.text()]).toEqual(["1", ""]);
    expect(response.headers.get("ringtide-summary")).toBe("wrote 1 row");
    expect(notesOf(response)).toEqual([expect.stringContaining("TTL")]);
    expect(linesOf(await run(insert, "format=json")).at(-1)).toEqual({
      rows: 0,
      affected: 1,
      summary: "wrote 1 row",
      notes: [expect.stringContaining("TTL")],
    });
  });
});

describe("a long result", () => {
  /** Far more than the buffers of a connection hold. */
  const ENDLESS = "SELECT count(s) FROM root.web.d GROUP BY ([0, 900000), 1ms)";
  const isRunning = async () => (await run("SHOW QUERIES")).includes("900000");

  /** Resolves when the head has arrived. The body stays unread. */
  async function begin(sql: string, parameters = ""): Promise<IncomingMessage> {
    const sent = httpRequest(urlOf(`/sql?${parameters}`), { method: "POST", agent: false }).end(sql);
    const [response] = (await once(sent, "response")) as [IncomingMessage];
    expect(response.statusCode).toBe(200);
    return response.setEncoding("utf8");
  }

  const textOf = async (response: IncomingMessage) => (await response.toArray()).join("");

  it("ends when the client hangs up", async () => {
    const response = await begin(ENDLESS);
    expect(await isRunning()).toBe(true);
    response.destroy();
    await eventually("the query has ended", async () => !(await isRunning()));
  });

  it("ends with the response to HEAD", async () => {
    expect((await get(ENDLESS, "HEAD")).status).toBe(200);
    await eventually("the query has ended", async () => !(await isRunning()));
  });

  it("that fails in CSV breaks the connection", async () => {
    const response = await begin(ENDLESS);
    await run("KILL ALL QUERIES");
    await expect(textOf(response)).rejects.toMatchObject({ code: "ECONNRESET" });
  });

  it("that fails in JSON ends with the error instead of the summary", async () => {
    const response = await begin(ENDLESS, "format=json");
    await run("KILL ALL QUERIES");
    const lines = (await textOf(response)).trimEnd().split("\n");
    expect(linesOf(lines.slice(-2).join("\n"))).toMatchObject([
      expect.any(Array),
      { error: { code: "QUERY_CANCELLED" } },
    ]);
  });

  it("arrives whole, with its late notes in a trailer", async () => {
    const values = Array.from({ length: 100 }, (_, time) => `(${time}, '${"x".repeat(1000)}')`);
    await run(`INSERT INTO root.web.long(time, s) VALUES ${values.join(", ")}, (100, '=1+1')`);
    const response = await begin("SELECT s FROM root.web.long", "time_format=ms");
    const lines = (await textOf(response)).split("\n");
    expect([lines.length, lines.at(-2)]).toEqual([103, "100,=1+1"]);
    expect(response.trailers["ringtide-notes"]).toContain("for_spreadsheets=true");
  });
});

describe("the requests of one user", () => {
  it("run side by side, each in its own zone, beyond max_sessions_per_user", async () => {
    const hours = Array.from({ length: 24 }, (_, at) => at - 11);
    await Promise.all(
      hours.map(async (hour) => {
        const offset = `${hour < 0 ? "-" : "+"}${String(Math.abs(hour)).padStart(2, "0")}:00`;
        await run(`INSERT INTO root.web.zones(time, s) VALUES (1970-01-02T00:00:00, ${hour})`, `zone=${offset}`);
        expect(await run(`SELECT s FROM root.web.zones WHERE s = ${hour}`, `zone=${offset}&time_format=s`)).toBe(
          `Time,root.web.zones.s\n${(24 - hour) * 3600}.000,${hour}\n`,
        );
      }),
    );
  });

  it("see the changes that were made through another node", async () => {
    await run("CREATE DATABASE root.moved", "", 1);
    expect(await run("SHOW DATABASES", "", 2)).toContain("root.moved");
    await run("INSERT INTO root.moved.d(time, s) VALUES (1, 7)", "", 0);
    expect(await run("SELECT s FROM root.moved.d", "", 1)).toContain(",7\n");
    await run("SET TTL TO root.moved 3600000", "", 2);
    expect(await run("SELECT s FROM root.moved.d", "", 0)).not.toContain(",7\n");
  });

  it("are counted", async () => {
    const counts = async () => {
      const text = await (await fetch(urlOf("/metrics", 1))).text();
      return [
        /^ringtide_protocol_written_points_total\{protocol="sql"\} (\d+)/m,
        /^ringtide_protocol_refused_total\{protocol="sql",code="SQL_SYNTAX"\} (\d+)/m,
        /^ringtide_failed_calls_total\{code="SQL_SYNTAX"\} (\d+)/m,
        /^ringtide_statement_seconds_count\{kind="write"\} (\d+)/m,
      ].map((pattern) => Number(pattern.exec(text)?.[1] ?? 0));
    };
    const before = await counts();
    await run("INSERT INTO root.web.counted(time, a, b) VALUES (1, 1, 1), (2, 2, null)", "", 1);
    expect(await errorOf(post("SELEC", "", 1))).toMatchObject({ code: "SQL_SYNTAX" });
    expect((await counts()).map((count, at) => count - (before[at] ?? 0))).toEqual([3, 1, 1, 1]);
  });
});

it("without a majority, a read says that it fell back, or fails if it must be strong", async () => {
  await caughtUp(rpcAddresses(state));
  await killNode(state.directory, 2);
  await killNode(state.directory, 3);
  const sql = "SELECT s FROM root.web.d";
  const [mid, weak, strong] = await Promise.all([
    post(sql, "zone=UTC&consistency=mid"),
    post(sql, "zone=UTC&consistency=weak"),
    errorOf(post(sql, "consistency=strong&timeout_ms=2000")),
  ]);
  expect([await mid.text(), notesOf(mid)]).toEqual([ROWS, ["served by a replica that may be behind the leader"]]);
  expect([await weak.text(), notesOf(weak)]).toEqual([ROWS, []]);
  expect(strong.code).toMatch(/^(CONSISTENCY_UNAVAILABLE|QUERY_TIMEOUT)$/);
});
