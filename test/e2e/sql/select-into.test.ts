// biome-ignore-all lint/suspicious/noTemplateCurlyInString: INTO has such placeholders
import { addressOf, type LocalClusterState } from "@ringtide/cli";
import { connect, type Session, tabletFromArrays } from "@ringtide/client";
import { eventually } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { type Ask, throughEndpoint, throughSession } from "../../manuals/answers.ts";
import { RawClient } from "../../support/bad-input/raw-client.ts";
import { endTestCluster, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { IotdbClient } from "../../support/iotdb-client.ts";

let state: LocalClusterState;
let session: Session;
let own: Ask;

const LONG_ROWS = 300_000;

beforeAll(async () => {
  state = await startTestCluster({ nodes: 1, flags: { multi_raft_factor: "3", query_memory_bytes: "8388608" } });
  session = await connect({ addresses: rpcAddresses(state) });
  own = throughSession(session);
  await session.execute("CREATE TIMESERIES root.a.d1.i INT32");
  await session.execute("INSERT INTO root.a.d1(time, i, t) VALUES (1, 1, 'one'), (2, 2, NULL), (13, NULL, 'three')");
  await session.execute("CREATE TIMESERIES root.a.d2.i INT32");
  await session.execute("INSERT INTO root.a.d2(time, i) VALUES (2, 20), (14, 40)");
  const times = Array.from({ length: LONG_ROWS }, (_, row) => row);
  const columns = [{ name: "v", type: "DOUBLE" as const, values: times.map(Math.sin) }];
  await session.insert(tabletFromArrays({ device: "root.long.d", times, columns }));
});

afterAll(async () => {
  await session.close();
  await endTestCluster(state);
});

/** Returns each row of the result as one string, or the error. */
async function lines(sql: string, ask = own): Promise<readonly string[] | string> {
  const answer = await ask(sql);
  return "error" in answer ? answer.error : answer.rows.map((row) => row.join(" "));
}

async function asRelease(version: string): Promise<Ask> {
  const client = await IotdbClient.connect(state.nodes[0]?.iotdb ?? "", version);
  onTestFinished(() => client.close());
  return throughEndpoint(client);
}

async function userWith(name: string, ...grants: readonly string[]): Promise<Ask> {
  await session.execute(`CREATE USER ${name} 'secret'`);
  for (const grant of grants) await session.execute(`GRANT USER ${name} PRIVILEGES ${grant}`);
  const his = await connect({ addresses: rpcAddresses(state), user: name, password: "secret" });
  onTestFinished(() => his.close());
  return throughSession(his);
}

describe("SELECT INTO", () => {
  it("writes each column to its series, with its type, and creates none without values", async () => {
    expect(await own("SELECT i, t, i * 2 INTO root.b.d(i, t), root.b.e(twice) FROM root.a.d1")).toMatchObject({
      columns: ["source column", "target timeseries", "written"],
      rows: [
        ["root.a.d1.i", "root.b.d.i", "2"],
        ["root.a.d1.t", "root.b.d.t", "2"],
        ["root.a.d1.i * 2", "root.b.e.twice", "2"],
      ],
    });
    expect(await lines("SELECT i, t FROM root.b.d")).toEqual(["1 1 one", "2 2 null", "13 null three"]);
    expect((await session.execute("SELECT i FROM root.b.d")).columns).toMatchObject([{ type: "INT32" }]);
    expect(await lines("SELECT i INTO root.b.none(i) FROM root.a.d1 WHERE time > 5")).toEqual([
      "root.a.d1.i root.b.none.i 0",
    ]);
    expect(await lines("COUNT TIMESERIES root.b")).toEqual(["3"]);
  });

  it.each([
    ["i INTO $g.::(::) FROM root.a.*", ["d1.i 1 1", "d1.i 2 2", "d2.i 2 20", "d2.i 14 40"]],
    ["i INTO $g.x(${2}_${3}) FROM root.a.* WHERE time = 2", ["x.d1_i 2 2", "x.d2_i 2 20"]],
    ["i INTO $g.`${2} x`(`1`) FROM root.a.d2 ORDER BY TIME DESC LIMIT 1", ['"d2 x".1 14 40']],
    ["count(i) INTO $g.x(from, 1d) FROM root.a.d1, root.a.d2", ["x.1d 0 2", "x.from 0 2"]],
    ["sum(i) INTO $g.::(::) FROM root.a.* GROUP BY ([0, 20), 10ms)", ["d1.i 0 3", "d2.i 0 20", "d2.i 10 40"]],
    ["i, t INTO $g.::(::) FROM root.a.* WHERE time > 2 ALIGN BY DEVICE", ["d1.t 13 three", "d2.i 14 40"]],
    ["max_value(i) + 1 INTO $g.x(m), $g.y(n) FROM root.a.* ALIGN BY DEVICE", ["x.m 0 3", "y.n 0 41"]],
    ["i INTO $g.::(::) FROM root.a.* ORDER BY i DESC LIMIT 3 ALIGN BY DEVICE", ["d1.i 2 2", "d2.i 2 20", "d2.i 14 40"]],
    ["max_value(i) INTO $g.x(m), $g.y(n) FROM root.a.* ORDER BY DEVICE DESC ALIGN BY DEVICE", ["x.m 0 40", "y.n 0 2"]],
    ["i, -i INTO $g.${2}.a, $g.x.b FROM root.a.d2 LIMIT 1", ["d2.a 2 20", "x.b 2 -20"]],
    ["max_value(i) INTO $g.${2}.top FROM root.a.* GROUP BY ([0, 10), 10ms)", ["d1.top 0 2", "d2.top 0 20"]],
    ["count(i) INTO $g.${1}.n FROM root.a.* GROUP BY ([0, 10), 10ms), LEVEL = 1", ["a.n 0 3"]],
  ])("fills its targets: SELECT %s", async (rest, points) => {
    expect(await lines(`SELECT ${rest.replaceAll("$g", "root.g")}`)).toBeInstanceOf(Array);
    const result = await session.execute("SELECT ** FROM root.g");
    const rows = await result.toArray();
    await session.execute("DELETE DATABASE root.g");
    const found = result.columns.flatMap(({ name }, at) =>
      rows.flatMap(({ time, values }) => (values[at] === null ? [] : `${name.slice(7)} ${time} ${values[at]}`)),
    );
    expect(found).toEqual(points);
  });

  it.each([
    ["i, t INTO root.no.d(i), root.a.d2(i) FROM root.a.d1", "root.a.d2.i is INT32, but its column root.a.d1.t is TEXT"],
    ["i INTO root.no.d(::) FROM root.a.*", "names root.no.d.i twice"],
    ["i, t INTO root.no.d(i) FROM root.a.d1", "1 measurements for 2 columns"],
    ["i INTO root.no.d(i) FROM root.a.* ALIGN BY DEVICE", "1 devices, but the query found 2"],
    ["i, t INTO root.no.d(i), ALIGNED root.no.d(t) FROM root.a.d1", "both with and without ALIGNED"],
    ["i, t INTO root.no.d(::, t) FROM root.a.d1", "INTO is ambiguous"],
    ["i INTO root.no.${4}(i) FROM root.a.d1", "${4} is not a level of root.a.d1"],
    ["i INTO root.no.${x}(i) FROM root.a.d1", "is not a valid placeholder"],
    ["i INTO root.::.d(i) FROM root.a.d1", "at the end of a device"],
    ["i INTO root.no.*(i) FROM root.a.d1", "is not a valid path"],
    ["i, t INTO root.no.d(i), root.no.d.t FROM root.a.d1", "not both"],
    ["LAST i INTO root.no.d(i) FROM root.a.d1", "cannot be combined with LAST"],
    ["count(i) INTO root.no.::(i) FROM root.a.* GROUP BY TAGS(k)", "A tag set has no path"],
    ["i INTO root.no.d(i) FROM root.a.d1 SLIMIT 1", "cannot be combined with SLIMIT"],
  ])("refuses before it writes anything: SELECT %s", async (rest, words) => {
    expect(await lines(`SELECT ${rest}`)).toContain(words);
    expect(await lines("COUNT TIMESERIES root.no")).toEqual(["0"]);
  });

  it("knows the types of a template before its device uses it", async () => {
    await session.execute("CREATE DATABASE root.made");
    await session.execute("CREATE DEVICE TEMPLATE meter (i INT32, t BOOLEAN)");
    await session.execute("SET DEVICE TEMPLATE meter TO root.made");
    expect(await lines("SELECT i, t INTO root.made.d(i, t) FROM root.a.d1")).toContain("root.made.d.t is BOOLEAN");
    expect(await lines("COUNT TIMESERIES root.made")).toEqual(["0"]);
    expect(await lines("SELECT i INTO root.made.d(i) FROM root.a.d1")).toEqual(["root.a.d1.i root.made.d.i 2"]);
    expect(await lines("COUNT TIMESERIES root.made")).toEqual(["2"]);
  });

  it("does not read its own writes", async () => {
    await session.execute("SELECT v INTO root.same.d(v) FROM root.long.d WHERE time < 100000");
    await session.execute("SELECT v + 1 INTO root.same.d(v) FROM root.same.d");
    await session.execute("SELECT v INTO root.same.d(before) FROM root.long.d WHERE time < 100000");
    expect(await lines("SELECT count(v) FROM root.same.d WHERE v = before + 1")).toEqual(["100000"]);
  });

  it("may be retried only if running it twice has the same effect", async () => {
    const client = await RawClient.open(addressOf(rpcAddresses(state)[0] ?? ""));
    onTestFinished(() => client.close());
    const again = (sql: string) => client.execute(sql, { retry: true });
    expect(await again("SELECT i INTO root.again.d(i) FROM root.a.d2")).toEqual([
      ["root.a.d2.i", "root.again.d.i", 2n],
    ]);
    await expect(again("SELECT -i INTO root.again.d(i) FROM root.again.d")).rejects.toMatchObject({
      code: "OUTCOME_UNKNOWN",
    });
    // Clients before 0.3 treat every SELECT as read-only: they retry it without marking the retry.
    const asQuery = (sql: string) => client.execute(sql, { sequence: 0 });
    expect(await asQuery("SELECT i INTO root.again.d(i) FROM root.a.d2")).toHaveLength(1);
    await expect(asQuery("SELECT -i INTO root.again.d(i) FROM root.again.d")).rejects.toMatchObject({
      code: "UNSUPPORTED",
    });
    expect(await lines("SELECT i FROM root.again.d")).toEqual(["2 20", "14 40"]);
  });

  it("buffers its result only if it might read its targets, and then within the query memory limit", async () => {
    const five = "v, v + 1, v + 2, v + 3, v + 4";
    expect(await lines(`SELECT ${five} INTO root.wide.d(v, b, c, d, e) FROM root.long.d`)).toHaveLength(5);
    expect(await lines(`SELECT ${five} INTO root.long.d(v, b, c, d, e) FROM root.long.d`)).toContain(
      "must buffer its whole result",
    );
    expect(await lines("COUNT TIMESERIES root.long")).toEqual(["1"]);
  });

  it("is in the process list, can be killed, and reports what it has written", async () => {
    // Write enough points that the statement is still running when it is killed.
    const names = Array.from({ length: 50 }, (_, at) => `n${at}`);
    const into = `SELECT ${names.map(() => "count(v)")} INTO root.killed.d(${names}) FROM root.long.d`;
    const failure = session.execute(`${into} GROUP BY ([0, 10000000), 1ms)`).then(
      () => undefined,
      (error: { code: string; message: string; details: { writtenPoints: number } }) => error,
    );
    await eventually("it writes", async () => (await lines("COUNT TIMESERIES root.killed"))[0] !== "0");
    const running = await (await session.execute("SHOW QUERY PROCESSLIST")).toArray();
    const [id] = running.find(({ values }) => String(values[1]).includes("root.killed.d"))?.values ?? [];
    await session.execute(`KILL QUERY ${id}`);
    const [count] = await failure.then(() => lines("SELECT count(n0) FROM root.killed.d"));
    expect(await failure).toMatchObject({
      code: "QUERY_CANCELLED",
      message: expect.stringContaining(`INTO has written ${50 * Number(count)} points (${count} to root.killed.d.n0, `),
      details: { writtenPoints: 50 * Number(count) },
    });
  });

  it("needs the privileges to read its sources and to write all its targets", async () => {
    const ask = await userWith("copier", "READ_TIMESERIES ON root.a.d1", "INSERT_TIMESERIES ON root.his.d1");
    expect(await lines("SELECT i INTO root.his.d1(i) FROM root.a.d2", ask)).toContain("READ_TIMESERIES on root.a.d2.i");
    expect(await lines("SELECT i INTO root.his.d2(i) FROM root.a.d1", ask)).toContain(
      "INSERT_TIMESERIES on root.his.d2",
    );
    expect(await lines("SELECT i, t INTO root.his.d1(i), root.his.${1}(t) FROM root.a.d1", ask)).toContain(
      "INSERT_TIMESERIES on root.his.a.t",
    );
    expect(await lines("COUNT TIMESERIES root.his")).toEqual(["0"]);
    expect(await lines("SELECT i INTO root.his.::(::) FROM root.a.*", ask)).toEqual(["root.a.d1.i root.his.d1.i 2"]);
  });

  it("answers IoTDB 1.x clients with their columns, and widens numbers for them", async () => {
    const ask = await asRelease("V_1_0");
    await session.execute("CREATE TIMESERIES root.later.d1.i DOUBLE");
    expect(await ask("select i into root.later.::(::) from root.a.* align by device")).toEqual({
      columns: ["SourceDevice", "SourceColumn", "TargetTimeseries", "Written"],
      rows: [
        ["root.a.d1", "i", "root.later.d1.i", "2"],
        ["root.a.d2", "i", "root.later.d2.i", "2"],
      ],
    });
    expect(await lines("select i from root.later.d1", ask)).toEqual(["1 1", "2 2"]);
    expect(await lines("select nothing into root.later.d(s) from root.a.d1", ask)).toEqual([]);
    expect(await lines("select count(i) into root.later.::(n) from root.a.*", ask)).toMatch(
      /^701 .*placeholders can only be used in raw/,
    );
    expect(await lines("select t into root.later.d1(i) from root.a.d1", ask)).toMatch(
      /^701 .*target path \(root.later.d1.i\[DOUBLE\]\) is not compatible with .* \(root.a.d1.t\[TEXT\]\)/,
    );
  });

  it("answers IoTDB 0.13 clients without rows", async () => {
    const ask = await asRelease("V_0_13");
    await session.execute("INSERT INTO root.old.d(time, s) VALUES (1, 1.5)");
    expect(await ask("select s, s into copy, root.old.${2}_${1}.s from root.old.d")).toEqual({ columns: [], rows: [] });
    expect(await lines("SELECT d.copy, d_old.s FROM root.old")).toEqual(["1 1.5 1.5"]);
    expect(await lines("select count(s) into n from root.old.d", ask)).toContain("aggregation queries are not supp");
    expect(await lines("select s into a, b from root.old.d", ask)).toContain("number of source paths");
  });
});
