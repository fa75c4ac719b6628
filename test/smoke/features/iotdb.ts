import { expect, it, onTestFinished } from "vitest";
import { IotdbClient } from "../../support/iotdb-client.ts";
import type { LocalCluster } from "../../support/local-cluster.ts";

/** IoTDB's type codes and status codes. */
const [INT32, DOUBLE] = [1, 4];
const [OK, PATH_EXISTS, WRONG_PASSWORD, NOT_LOGGED_IN] = [200, 300, 600, 601];

/** Parses hex, ignoring spaces. The protocol is big-endian. */
const bytes = (hex: string): Uint8Array => Uint8Array.from(Buffer.from(hex.replaceAll(" ", ""), "hex"));
const hex = (data: Uint8Array = new Uint8Array()): string => Buffer.from(data).toString("hex");
const times = (...values: readonly number[]): string => values.map((t) => t.toString(16).padStart(16, "0")).join("");

export function iotdbScenarios(cluster: LocalCluster): void {
  async function open(node: number, version?: string): Promise<IotdbClient> {
    const address = cluster.node(node).iotdb ?? "";
    const client = await (version === undefined ? IotdbClient.open(address) : IotdbClient.connect(address, version));
    onTestFinished(() => client.close());
    return client;
  }

  it("refuses a wrong password, and statements without a session", async () => {
    const client = await open(1);
    const request = { protocol: 2, zone: "UTC", user: "root", password: "wrong" };
    expect((await client.call("openSession", { request })).status.code).toBe(WRONG_PASSWORD);
    expect((await client.execute("SHOW STORAGE GROUP")).status.code).toBe(NOT_LOGGED_IN);
  });

  it("accepts records, text records and tablets", async () => {
    const client = await open(1, "V_0_13");
    const device = "root.iotdb_writes.d";
    const series = { path: `${device}.n`, type: INT32, encoding: 0, compression: 1 };
    const record = { device, measurements: ["n", "x"], values: bytes("01 00000007 04 3ff8000000000000"), time: 1n };
    const texts = { device, measurements: ["n", "x"], values: ["-8", "2.5"], time: 2n };
    const tablet = {
      ...{ device, measurements: ["n", "x"], types: [INT32, DOUBLE], rows: 2, times: bytes(times(3, 4)) },
      // The columns, and then a bitmap for the second one: its first row has no value.
      values: bytes("00000009 0000000a 0000000000000000 4010000000000000 00 01 01"),
    };
    const statuses = [
      await client.call("setStorageGroup", { path: "root.iotdb_writes" }),
      await client.call("createTimeseries", { request: series }),
      await client.call("createTimeseries", { request: series }),
      await client.call("insertRecord", { request: record }),
      await client.call("insertStringRecord", { request: texts }),
      await client.call("insertTablet", { request: tablet }),
    ];
    expect(statuses.map(({ code }) => code)).toEqual([OK, OK, PATH_EXISTS, OK, OK, OK]);
    expect(await (await cluster.connect()).rows(`SELECT n, x FROM ${device}`)).toEqual([
      [1, 7, 1.5],
      [2, -8, 2.5],
      [3, 9, null],
      [4, 10, 4],
    ]);
  });

  it("returns rows in pages to a client of 0.13, and in blocks to a client of 1.0", async () => {
    const db = await cluster.connect();
    await db.run("CREATE TIMESERIES root.iotdb_reads.d.n INT32");
    await db.run("INSERT INTO root.iotdb_reads.d(time, n, t) VALUES (1, 7, NULL), (2, -1, 'on'), (3, 9, NULL)");
    const select = "SELECT n, t FROM root.iotdb_reads.d";

    const old = await open(2, "V_0_13");
    const { columns, types, rows, query = 0n } = await old.execute(select, 2);
    expect(columns).toEqual(["root.iotdb_reads.d.n", "root.iotdb_reads.d.t"]);
    expect(types).toEqual(["INT32", "TEXT"]);
    expect(hex(rows?.times)).toBe(times(1, 2));
    expect(rows?.values.map((column) => hex(column))).toEqual(["00000007ffffffff", "000000026f6e"]);
    expect(rows?.present.map((bits) => hex(bits))).toEqual(["c0", "40"]);
    const next = () => old.call("fetchResults", { request: { fetchSize: 2, query } });
    const second = await next();
    expect([hex(second.rows?.times), hex(second.rows?.values[0])]).toEqual([times(3), "00000009"]);
    expect((await next()).hasRows).toBe(false);

    const recent = await open(3, "V_1_0");
    const request = { sql: "SELECT n FROM root.iotdb_reads.d", statement: 1n, fetchSize: 10 };
    const { blocks } = await recent.call("executeQueryStatementV2", { request });
    // One INT32 column, three rows, the encodings of the time and value columns, then each column after its null flag.
    const block = bytes(`00000001 01 00000003 02 01 00 ${times(1, 2, 3)} 00 00000007 ffffffff 00000009`);
    expect(blocks?.map((one) => hex(one))).toEqual([hex(block)]);
  });
}
