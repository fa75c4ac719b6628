import { readFileSync } from "node:fs";
import type { LocalClusterState } from "@ringtide/cli";
import { eventually } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { basic, send, UNCOMPRESSED, urlOf } from "../http/support.ts";
import { InfluxClient } from "./support.ts";
import { WRITING_STATEMENTS } from "./writing-statements.ts";

/** Tests the requests, statuses and streams of /query on one node. */

let state: LocalClusterState;
let client: InfluxClient;

const url = (parameters: Readonly<Record<string, string>>): string =>
  `${client.url}/query?${new URLSearchParams({ db: "db", ...parameters })}`;

async function sql(statement: string): Promise<string> {
  const { status, text } = await send(`${urlOf(state)}/sql`, statement);
  expect(status, text).toBe(200);
  return text;
}

const POINTS = "SELECT v FROM m GROUP BY host";
const SERIES = [
  { name: "m", tags: { host: "a" }, columns: ["time", "v"], values: [[1000, 1.5]] },
  { name: "m", tags: { host: "b" }, columns: ["time", "v"], values: [[2000, 2]] },
];

beforeAll(async () => {
  state = await startTestCluster({ nodes: 1 });
  client = new InfluxClient(state, "db");
  await client.write(["m,host=a v=1.5 1000", "m,host=b v=2 2000", "secret v=3 3000"]);
  const text = "x".repeat(4000);
  await client.write(
    ["long1", "long2"].flatMap((name) => Array.from({ length: 4000 }, (_, at) => `${name} v="${text}" ${at}`)),
  );
});

afterAll(() => endTestCluster(state));

describe("a request", () => {
  it("has its statement in the URL, a form, a file or the body, and gets JSON unless it asks for another known format", async () => {
    const file = new FormData();
    file.set("q", new Blob([`\ufeff-- hosts\r\n${POINTS};\r\n`]), "query.txt");
    const answers = [
      await fetch(url({ epoch: "ms", q: POINTS }), { headers: { accept: "application/xml" } }),
      await fetch(url({ epoch: "ms" }), { method: "POST", body: new URLSearchParams({ q: POINTS }) }),
      await fetch(url({ epoch: "ms" }), { method: "POST", body: file }),
      // As `curl --data-urlencode q@file` sends a file.
      await fetch(url({ epoch: "ms", q: `\ufeff${POINTS}\r\n` })),
      await fetch(url({ epoch: "ms" }), { method: "POST", body: new URLSearchParams({ q: `\ufeff${POINTS}\r\n` }) }),
      await fetch(url({ epoch: "ms" }), {
        method: "POST",
        body: POINTS,
        headers: { "content-type": "application/vnd.influxql" },
      }),
    ];
    for (const answer of answers) {
      expect(await answer.text()).toBe(`${JSON.stringify({ results: [{ statement_id: 0, series: SERIES }] })}\n`);
      expect(answer.headers.get("content-type")).toBe("application/json");
      expect(answer.headers.get("x-influxdb-version")).toMatch(/^1\./);
    }
  });

  it("takes rp, params, epoch and pretty", async () => {
    await client.write("m,host=c v=7 7000", { rp: "week" });
    const asked = { rp: "week", params: '{"host": "c"}', epoch: "", pretty: "true" };
    const { text, results } = await client.ask("SELECT v FROM m WHERE host = $host", asked);
    expect(results[0]?.series?.[0]?.values).toEqual([["1970-01-01T00:00:07Z", 7]]);
    expect(text).toBe(`${JSON.stringify({ results }, null, 4)}\n`);
  });

  it.each([
    [{ q: " " }, 'missing required parameter "q"'],
    [
      { q: `${POINTS};\nSELECT FROM` },
      "error parsing query: found FROM, expected identifier, string, number, bool at line 2, char 8",
    ],
    [{ epoch: "days" }, "invalid epoch"],
    [{ params: "[]" }, "error parsing query parameters"],
    [{ q: "buckets()" }, "Flux is not supported"],
  ])("with %j gets 400", async (parameters, message) => {
    expect(await client.ask(POINTS, parameters)).toMatchObject({
      status: 400,
      error: expect.stringContaining(message),
    });
  });

  it("for Flux is refused by name", async () => {
    const { status, text } = await send(`${client.url}/api/v2/query?org=a`, '{"query": "buckets()"}');
    expect([status, JSON.parse(text).message]).toEqual([400, expect.stringContaining("Flux is not supported")]);
  });

  it("runs its statements in order, and none after an error", async () => {
    const q = `${POINTS}; SELECT v FROM absent;\nSELECT v FROM nowhere..m; CREATE DATABASE later`;
    const error = expect.stringMatching(/^database not found: nowhere.*later statements were not executed/);
    expect(await client.ask(q)).toMatchObject({
      status: 200,
      results: [{ statement_id: 0, series: SERIES }, { statement_id: 1 }, { statement_id: 2, error }],
    });
    expect(await client.rows("SHOW DATABASES")).toEqual([["db"]]);
    expect((await client.ask("\nDROP SHARD 1")).error).toBe(
      "DROP SHARD is not supported in InfluxQL at line 2, char 1: there are no shards; use DELETE WHERE time >= <start> AND time < <end> (UNSUPPORTED)",
    );
  });

  it("has a result of many pieces, as one object or in chunks", async () => {
    const q = "SELECT v FROM long1 LIMIT 250";
    const rows = await client.rows(q);
    const chunks = await client.series(q, { chunked: "true", chunk_size: "100" });
    expect(chunks.map(({ values, partial }) => [values?.length, partial])).toEqual([
      [100, true],
      [100, true],
      [50, undefined],
    ]);
    expect(chunks.flatMap(({ values }) => values)).toEqual(rows);
  });
});

describe("CREATE DATABASE", () => {
  it("over GET from a browser needs a header that a foreign page cannot send", async () => {
    const create = url({ q: "CREATE DATABASE made" });
    const browser = { "user-agent": "Mozilla/5.0" };
    expect((await send(create, undefined, { ...browser, "content-type": "text/plain" })).status).toBe(400);
    expect((await send(create, "", { origin: "http://elsewhere.example" })).status).toBe(403);
    expect(await client.rows("SHOW DATABASES")).not.toContainEqual(["made"]);
    expect((await send(create, undefined, { ...browser, "content-type": "application/json" })).status).toBe(200);
    expect(await client.rows("SHOW DATABASES")).toContainEqual(["made"]);
  });

  it("creates the policy of WITH NAME, and says that it is not the default", async () => {
    const { results } = await client.ask("CREATE DATABASE a WITH NAME autogen; CREATE DATABASE a WITH NAME b");
    expect(results.map(({ messages }) => messages?.[0]?.text)).toEqual([undefined, expect.stringContaining("autogen")]);
    expect(await sql("SHOW DATABASES")).toMatch(/^root\.a\n+root\.a\/b$/m);
  });

  it("gets 503 while the cluster is read-only", async () => {
    await sql("SET SYSTEM TO READONLY");
    const { status, headers } = await send(url({ q: "CREATE DATABASE not_now" }), "");
    await sql("SET SYSTEM TO WRITABLE");
    expect([status, headers.has("retry-after")]).toEqual([503, true]);
  });
});

describe("a statement whose client is not reading", () => {
  const LONG = "SELECT v FROM long1, long2";
  const listed = async (): Promise<readonly string[]> =>
    (await sql("SHOW QUERIES")).split("\n").filter((line) => line.includes(LONG));

  async function killed(chunked: string): Promise<Response> {
    const response = await fetch(url({ q: `${LONG}; ${POINTS}`, chunked }), { headers: UNCOMPRESSED });
    const lines = await listed();
    expect(lines).toHaveLength(1);
    await sql(`KILL QUERY '${/\d{8}_\d{6}_\d+_\d+/.exec(lines.join())?.[0]}'`);
    expect(await listed()).toEqual([]);
    return response;
  }

  it("is listed once, and KILL QUERY cuts its response", async () => {
    await expect((await killed("false")).text()).rejects.toThrow("terminated");
  });

  it("can be listed and killed in InfluxQL", async () => {
    const response = await fetch(url({ q: LONG }), { headers: UNCOMPRESSED });
    const [qid] = (await client.rows("SHOW QUERIES")).find(([, text]) => text === LONG) ?? [];
    await client.rows(`KILL QUERY ${qid}`);
    await expect(response.text()).rejects.toThrow("terminated");
    expect((await client.ask(`KILL QUERY ${qid}`)).error).toContain(`no such query id: ${qid}`);
  });

  it("ends its chunks with the error, without the next measurement or statement", async () => {
    const chunks = (await (await killed("true")).text()).trimEnd().split("\n");
    expect(chunks.map((line) => JSON.parse(line).results)).toMatchObject([
      [{ statement_id: 0, series: [{ name: "long1", partial: true }], partial: true }],
      [{ statement_id: 0, error: expect.stringContaining("KILL QUERY") }],
    ]);
  });

  it("ends when the client disconnects, or asks only for the head", async () => {
    const response = await fetch(url({ q: LONG }), { headers: UNCOMPRESSED });
    expect(await listed()).toHaveLength(1);
    await response.body?.cancel();
    expect((await fetch(url({ q: LONG }), { method: "HEAD" })).status).toBe(200);
    await eventually("no statement is listed", async () => (await listed()).length === 0);
  });
});

it("tells a user that the view is partial, audits a missing privilege, and logs no password", async () => {
  await sql("CREATE USER reader 'reader-secret'");
  await sql("GRANT USER reader PRIVILEGES READ_TIMESERIES ON root.db.m.host:a");
  await sql("CREATE USER nobody 'nobody-secret'");
  const as = (user: string) => new InfluxClient(state, "db", basic(user, `${user}-secret`));
  expect((await as("reader").ask(POINTS)).results).toEqual([
    {
      statement_id: 0,
      series: SERIES.slice(0, 1),
      messages: [{ level: "warning", text: expect.stringContaining("limited to what user reader") }],
    },
  ]);
  expect((await as("nobody").ask("CREATE USER x WITH PASSWORD 'hunter2'")).status).toBe(403);
  expect((await as("nobody").ask(`${POINTS}; SET PASSWORD FOR x = 'hunter2'`)).status).toBe(403);
  const log = () => readFileSync(state.nodes[0]?.logFile ?? "", "utf8");
  const isAudited = (line: string) =>
    ["audit: refused", "nobody", "influx_port", POINTS].every((part) => line.includes(part));
  await eventually("the refusal is audited", () => log().split("\n").some(isAudited));
  expect(log()).not.toContain("hunter2");
  expect((await send(`${urlOf(state)}/metrics`)).text).toMatch(/refused_total\{(?=.*"influxql")(?=.*"NO_PERMISSION")/);
});

it.each(WRITING_STATEMENTS)("no foreign page can send %s", async (statement) => {
  const target = url({ q: `SHOW DATABASES; ${statement}` });
  const headers = { "user-agent": "Mozilla/5.0" };
  expect(await send(target, undefined, headers)).toMatchObject({
    status: 400,
    text: expect.stringContaining("needs a POST"),
  });
  expect((await fetch(target, { method: "HEAD", headers })).status).toBe(400);
  expect((await send(target, "", { origin: "http://elsewhere.example" })).status).toBe(403);
});

describe("users", () => {
  const as = (user: string, database = "my db", password = "hunter2") =>
    new InfluxClient(state, database, basic(user, password));
  const errorOf = async (q: string) => (await client.ask(q)).error;

  it("can be created twice, but only with the same password and role", async () => {
    const create = "CREATE USER jo WITH PASSWORD 'hunter2'";
    expect(await errorOf(`${create}; ${create}`)).toBeUndefined();
    expect(await errorOf(`${create} WITH ALL PRIVILEGES`)).toContain("user already exists");
    expect(await errorOf("CREATE USER jo WITH PASSWORD 'other'")).toContain("user already exists");
    expect(await errorOf("GRANT READ ON db TO missing")).toContain("user not found");
    expect(await errorOf("GRANT READ ON missing TO jo")).toContain("database not found: missing");
  });

  it("have their privilege on later policies too, and on no other database", async () => {
    await client.rows('CREATE DATABASE "my db"; GRANT WRITE ON "my db" TO jo');
    await as("jo").write(["m v=1 1", "m v=2 2"], { rp: "later" });
    await as("jo").rows("DELETE FROM m WHERE time = 2ms");
    await expect(as("jo", "my db2").write("m v=1 1")).rejects.toThrow("403");
    expect((await as("jo").ask("SELECT v FROM later.m")).status).toBe(403);
    await client.rows('GRANT READ ON "my db" TO jo');
    expect((await as("jo").ask("SELECT v FROM later.m")).results).toEqual([
      { statement_id: 0, series: [{ name: "m", columns: ["time", "v"], values: [[1, 1]] }] },
    ]);
    expect(await as("jo").rows("SHOW DATABASES; SHOW GRANTS FOR jo")).toEqual([["my db"], ["my db", "READ"]]);
    await expect(as("jo").write("m v=1 1")).rejects.toThrow("403");
  });

  it("keep their databases when they stop being administrators, until SQL revokes them", async () => {
    expect(await client.rows("GRANT ALL TO jo; GRANT ALL TO jo; SHOW USERS")).toContainEqual(["jo", true]);
    expect(await as("jo").rows("SHOW QUERIES")).toEqual([
      [expect.any(Number), "SHOW QUERIES", "my db", expect.stringMatching(/s$/), "running"],
    ]);
    expect(await client.rows("REVOKE ALL FROM jo; REVOKE ALL FROM jo; SHOW USERS")).toContainEqual(["jo", false]);
    expect(await client.rows("SHOW GRANTS FOR jo")).toEqual([["my db", "READ"]]);
    await sql('REVOKE USER jo PRIVILEGES READ_TIMESERIES ON root."my db"');
    expect(await client.rows("SHOW GRANTS FOR jo")).toEqual([]);
  });

  it("must log in once root has a password, which reaches no log", async () => {
    await as("jo").rows("SET PASSWORD FOR jo = 'hunter2b'");
    expect((await as("jo").ask("SHOW GRANTS FOR jo")).status).toBe(401);
    await client.rows("CREATE USER root WITH PASSWORD 'hunter2' WITH ALL PRIVILEGES");
    expect((await client.ask("SHOW USERS")).status).toBe(401);
    expect(await as("root").rows("DROP USER jo; SHOW USERS")).toContainEqual(["root", true]);
    const log = () => readFileSync(state.nodes[0]?.logFile ?? "", "utf8");
    await eventually("the last change is audited", () => log().includes("DROP USER jo"));
    expect(log()).toMatch(/ALTER USER \S*jo/);
    expect(log()).not.toContain("hunter2");
  });
});
