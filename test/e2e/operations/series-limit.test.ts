import type { LocalClusterState } from "@ringtide/cli";
import { connect, type Session, tabletFromArrays } from "@ringtide/client";
import { parseAddress } from "@ringtide/common";
import { eventually } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { refusal } from "../../support/backing-up.ts";
import { caughtUp, endTestCluster, NO_TIMEOUTS, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { IotdbClient } from "../../support/iotdb-client.ts";
import { publishAs } from "../../support/mqtt-publisher.ts";
import { runScript } from "../../support/scripts.ts";
import { send, urlOf } from "../http/support.ts";

/* A cluster whose tenants have all reached their limit rejects new series on every protocol, and stores all other values. */

const MAX_SERIES = 60;
const REASON =
  /node \d has reached max_series \(60\), and root\.db holds 60 series there; the tag request in root\.db has the most values/;

let state: LocalClusterState;
let session: Session;

const node = () => state.nodes[1] as LocalClusterState["nodes"][number];
const rows = async (sql: string) =>
  (await (await session.execute(sql, { consistency: "strong" })).toArray()).map(({ values }) => values.join(" "));
const write = (lines: readonly string[]) => send(`${urlOf(state)}/write?db=db&precision=ms`, lines.join("\n"));
const storedAt = (time: number) => rows(`SELECT v FROM root.db.plain WHERE time = ${time}`);
const metrics = async () => (await fetch(`${urlOf(state)}/metrics`)).text();

beforeAll(async () => {
  state = await startTestCluster({ flags: { max_series: String(MAX_SERIES) } });
  session = await connect({ addresses: rpcAddresses(state), ...NO_TIMEOUTS });
  await eventually("all nodes are known to support EXPIRE_SERIES", async () => {
    const answer = await refusal(session.execute("CREATE DATABASE root.other WITH EXPIRE_SERIES=false"));
    return answer === "no error";
  });
  await caughtUp(rpcAddresses(state));
  const requests = Array.from({ length: MAX_SERIES - 1 }, (_, i) => `http,host=h${i % 2},request=r${i} v=1 1`);
  await eventually("the series are created", async () => (await write(["plain v=1 1", ...requests])).status === 204);
  const publish = () => publishAs(parseAddress(node().mqtt ?? ""), "root", "root", '{"v": 1}');
  await eventually("smaller tenants may exceed the limit", async () => (await publish()) === 0);
  const fill = () =>
    refusal(session.execute("INSERT INTO root.other.d(time, a, b, c, d, e) VALUES (1, 1, 1, 1, 1, 1)"));
  await eventually("they use up their 10%", async () => (await fill()) === "no error");
  await caughtUp(rpcAddresses(state));
});

afterAll(async () => {
  await session?.close();
  await endTestCluster(state);
});

it("line protocol and MQTT create their storage groups with EXPIRE_SERIES", async () => {
  expect(await rows("SHOW DATABASES SETTINGS")).toEqual([
    "root.db INF true",
    "root.mqtt INF true",
    "root.other INF false",
  ]);
});

it("SQL gets an error that names the series, the key and the tag with the most values", async () => {
  for (const sql of ["INSERT INTO root.db.plain(time, w) VALUES (2, 2)", "CREATE TIMESERIES root.db.plain.w DOUBLE"]) {
    const said = await refusal(session.execute(sql));
    expect(said).toMatch(/^SERIES_LIMIT: cannot create root\.db\.plain\.w: /);
    expect(said).toMatch(REASON);
  }
  await session.execute("INSERT INTO root.db.plain(time, v, w) VALUES (2, 2, NULL)");
  expect(await storedAt(2)).toEqual(["2"]);
});

it("the error does not name the tags of another storage group", async () => {
  expect(await refusal(session.execute("INSERT INTO root.other.d(time, s) VALUES (1, 1)"))).toMatch(
    /root\.other holds 5 series there, which is all of its share; nodetool doctor names the tag/,
  );
});

it("the client library can insert tablets and single rows only into existing series", async () => {
  const insert = (name: string, times: readonly number[]) => {
    const columns = [{ name, type: "DOUBLE", values: Float64Array.from(times) }] as const;
    return session.insert(tabletFromArrays({ device: "root.db.plain", times: Float64Array.from(times), columns }));
  };
  for (const times of [[3], [3, 4]]) {
    expect(await refusal(insert("w", times))).toMatch(/^SERIES_LIMIT: cannot create root\.db\.plain\.w: /);
    await insert("v", times);
  }
  expect(await storedAt(4)).toEqual(["4"]);
});

it("line protocol stores the values of existing series, and rejects the others with a status that is not retried", async () => {
  const others = Array.from({ length: 200 }, (_, i) => `http,host=h0,request=new${i} v=1 5`);
  const { status, text } = await write(["plain v=5,w=5 5", "http,host=h0,request=r0 v=5 5", ...others]);
  expect(status).toBe(400);
  expect(text).toMatch(/201 lines have errors, 2 points were written.*cannot create root\.db\.plain\.w/);
  expect(text).toMatch(REASON);
  expect(await storedAt(5)).toEqual(["5"]);
});

it("a flood of new series, more than one error can list, does not keep out the other values", async () => {
  const names = Array.from({ length: 6000 }, (_, i) => `r${"0".repeat(300)}${i}`);
  const lines = [...names.map((name) => `http,request=${name} v=1 1`), "plain v=-1 -1"];
  // On a slow machine the response is 503, and the write continues on the node.
  const { status, text } = await write(lines);
  if (status !== 503) expect(text).toContain("6000 lines have errors, 1 point");
  await eventually("the existing series has its value", async () => (await storedAt(-1)).join() === "-1");
  const columns = [{ name: "v", type: "DOUBLE", values: Float64Array.of(1) }] as const;
  const tablets = names.map((name) =>
    tabletFromArrays({ device: `root.db.${name}`, times: Float64Array.of(1), columns }),
  );
  expect(await refusal(session.insert(tablets))).toMatch(/^SERIES_LIMIT: cannot create/);
});

it("an insert into several groups, and SELECT INTO, name the limit too", async () => {
  const columns = [{ name: "v", type: "DOUBLE", values: Float64Array.of(1) }] as const;
  const devices = [...Array.from({ length: 12 }, (_, i) => `http.host:h0.request:r${2 * i}`), "new"];
  const tablets = devices.map((name) =>
    tabletFromArrays({ device: `root.db.${name}`, times: Float64Array.of(1), columns }),
  );
  for (const said of [
    await refusal(session.insert(tablets)),
    await refusal(session.execute("SELECT v INTO root.db.new(v) FROM root.db.plain")),
  ]) {
    expect(said).toContain("SERIES_LIMIT: cannot create root.db.new.v");
    expect(said).toMatch(REASON);
  }
});

it("MQTT rejects a message with a new series, and stores its other values", async () => {
  const address = parseAddress(node().mqtt ?? "");
  expect(await publishAs(address, "root", "root", '{"v": 6, "w": 6}')).toBe(0x99);
  expect(await rows("SELECT max_value(*) FROM root.mqtt.t")).toEqual(["6"]);
});

it("an IoTDB client has the values of existing series stored, and gets an error for the others", async () => {
  const client = await IotdbClient.connect(node().iotdb ?? "", "V_0_13");
  const record = { device: "root.db.plain", measurements: ["v", "w"] };
  const hex = (text: string) => Uint8Array.from(Buffer.from(text, "hex"));
  const tablet = { types: [4, 4], rows: 1, times: hex("0000000000000009"), values: hex("4022000000000000".repeat(2)) };
  const statuses = [
    (await client.execute("INSERT INTO root.db.plain(time, v, w) VALUES (7, 7, 7)")).status,
    await client.call("insertStringRecord", { request: { ...record, values: ["8", "8"], time: 8n } }),
    await client.call("insertTablet", { request: { ...record, ...tablet } }),
  ];
  client.close();
  for (const { code, message } of statuses) {
    expect(code).toBe(313);
    expect(message).toMatch(/failed to insert measurements \[w\] caused by cannot create root\.db\.plain\.w/);
    expect(message).toMatch(REASON);
  }
  expect(await rows("SELECT v FROM root.db.plain WHERE time >= 7 AND time <= 9")).toEqual(["7", "8", "9"]);
});

it("IoTDB's REST API does the same", async () => {
  const body = {
    ...{ devices: ["root.db.plain"], timestamps: [10], is_aligned: false },
    ...{ measurements_list: [["v", "w"]], data_types_list: [["DOUBLE", "DOUBLE"]], values_list: [[10, 10]] },
  };
  const headers = { "content-type": "application/json", authorization: `Basic ${btoa("root:root")}` };
  const request = { method: "POST", headers, body: JSON.stringify(body) };
  expect(await (await fetch(`${urlOf(state)}/rest/v2/insertRecords`, request)).text()).toMatch(REASON);
  expect(await storedAt(10)).toEqual(["10"]);
});

it("metrics and doctor report the limit, and no rejected series exists", async () => {
  expect(await rows("COUNT TIMESERIES root.**")).toEqual([String(MAX_SERIES + 6)]);
  const text = await metrics();
  expect(text).toMatch(/^ringtide_series(\{.*\})? 66$/m);
  expect(text).toMatch(/^ringtide_series_limit(\{.*\})? 60$/m);
  expect(text).toMatch(/^ringtide_memory_used_bytes\{.*part="series".*\} [1-9]\d{3,}$/m);
  const { host, port } = parseAddress(node().rpc);
  const { out } = await runScript("nodetool.sh", ["-h", host, "-p", String(port), "doctor", "--json"]);
  expect(out).toContain("series-limit");
  expect(out).toContain(
    "holds 66 series, and its max_series is 60: its groups reject new series of all tenants, of which the largest is root.db (60 series); the tag request",
  );
});

it("accepts new series again after some are deleted", async () => {
  await session.execute("DELETE TIMESERIES root.db.http.**");
  await eventually("a new series is accepted", async () => (await write(["plain w=11 11"])).status === 204);
  expect(await rows("SELECT w FROM root.db.plain")).toEqual(["11"]);
});
