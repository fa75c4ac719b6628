import type { LocalClusterState } from "@ringtide/cli";
import { METHODS } from "@ringtide/iotdb";
import { amount, checksSpeed, eventually, letTimePass, SEED } from "@ringtide/testkit/testing";
import { encodeCall } from "@ringtide/thrift";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { rssMb } from "../../../bench/support/usage.ts";
import { endTestCluster, rpcAddresses, startTestCluster, statusOf } from "../../support/cluster.ts";
import { IotdbClient } from "../../support/iotdb-client.ts";
import { fuzz } from "../../support/iotdb-fuzz.ts";

/** Tests the wire protocol of IoTDB clients. `npm run test:compat` runs the published clients themselves. */

let state: LocalClusterState | undefined;
const addresses = () => state?.nodes.map(({ iotdb = "" }) => iotdb) ?? [];
const at = (node: number): string => addresses()[node] ?? "";

beforeAll(async () => {
  state = await startTestCluster();
});

afterAll(() => endTestCluster(state));

const now = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text, "hex"));

async function withClient<T>(version: string | undefined, use: (client: IotdbClient) => Promise<T>): Promise<T> {
  const client = await IotdbClient.connect(at(0), version);
  try {
    return await use(client);
  } finally {
    client.close();
  }
}

describe("an IoTDB client", () => {
  it("has to log in, and is told which method does not exist", async () => {
    const client = await IotdbClient.open(at(1));
    const request = { protocol: 2, zone: "GMT+08:00", user: "root", password: "wrong" };
    expect((await client.call("openSession", { request })).status).toMatchObject({ code: 600 });
    expect((await client.execute("SHOW STORAGE GROUP")).status).toMatchObject({ code: 601 });
    await expect(client.call("getProperties", {})).rejects.toThrow(/log.? ?in/i);
    expect((await client.call("openSession", { request: { ...request, password: "root" } })).status.code).toBe(200);
    expect(await client.call("getProperties", {})).toMatchObject({ precision: "ms" });
    expect(await client.call("getTimeZone", {})).toMatchObject({ zone: "+08:00" });
    const unknown = Buffer.from("0000001580010001000000046e6f6e6500000001000b00010000000000", "hex");
    unknown.writeUInt32BE(unknown.length - 4);
    expect(Buffer.from(await client.send(unknown)).toString("latin1")).toContain("Invalid method name: 'none'");
    client.close();
  });

  it("writes in every way, and reads at another node", async () => {
    await withClient("V_0_13", async (client) => {
      const device = "root.iotdb.d1";
      expect(await client.call("setStorageGroup", { path: "root.iotdb" })).toMatchObject({ code: 200 });
      const series = { path: `${device}.typed`, type: 1, encoding: 0, compression: 1 };
      expect(await client.call("createTimeseries", { request: series })).toMatchObject({ code: 200 });
      expect(await client.call("createTimeseries", { request: series })).toMatchObject({
        code: 300,
        message: `Path [${device}.typed] already exist`,
      });
      const record = { device, measurements: ["typed", "x"], values: now("0100000007043ff8000000000000"), time: 1n };
      expect(await client.call("insertRecord", { request: record })).toMatchObject({ code: 200 });
      const texts = { device, measurements: ["typed", "n", "t"], values: ["8", "1.5", "word"], time: 2n };
      expect(await client.call("insertStringRecord", { request: texts })).toMatchObject({ code: 200 });
      const tablet = { device, measurements: ["typed"], types: [1], rows: 1, times: now("0000000000000003") };
      expect(await client.call("insertTablet", { request: { ...tablet, values: now("00000009") } })).toMatchObject({
        code: 200,
      });
      const statements = [
        `INSERT INTO ${device}(time, typed) VALUES (4, 10)`,
        "SELECT 1",
        `INSERT INTO ${device}(time, typed) VALUES (5, 11)`,
        `INSERT INTO ${device}(time, typed) VALUES (6, 12)`,
      ];
      const { code, parts } = await client.call("executeBatchStatement", { request: { statements } });
      expect([code, parts?.map((part) => part.code)]).toEqual([506, [200, 401, 200, 200]]);
    });
    const client = await IotdbClient.connect(at(2), "V_0_13");
    const { columns, types, rows, storageGroups } = await client.execute("SELECT typed, n FROM root.iotdb.d1");
    expect(storageGroups).toEqual(["root.iotdb", "root.iotdb"]);
    expect([columns, types]).toEqual([
      ["root.iotdb.d1.typed", "root.iotdb.d1.n"],
      ["INT32", "FLOAT"],
    ]);
    expect(Buffer.from(rows?.values[0] ?? []).toString("hex")).toBe("0000000700000008000000090000000a0000000b0000000c");
    expect(Array.from(rows?.present[1] ?? [])).toEqual([0b0100_0000]);
    client.close();
  });

  it("has the valid values of a row stored, and gets an error for the invalid one", async () => {
    await withClient("V_0_12", async (client) => {
      await client.execute("CREATE TIMESERIES root.partly.d.i WITH DATATYPE=INT32, ENCODING=PLAIN");
      const refused = await client.execute("INSERT INTO root.partly.d(timestamp, i, t) VALUES (1, 'bad', 'good')");
      expect(refused.status).toMatchObject({ code: 313, message: expect.stringContaining("measurements [i]") });
      const values = now("0500000003626164040000000000000000");
      const request = { device: "root.partly.d", measurements: ["i", "x"], values, time: 1n };
      expect(await client.call("insertRecord", { request })).toMatchObject({ code: 313 });
      const { columns, rows } = await client.execute("SELECT t, x, i FROM root.partly.d");
      expect([columns, rows?.present.map((bits) => bits[0])]).toEqual([
        ["root.partly.d.t", "root.partly.d.x", "root.partly.d.i"],
        [0x80, 0x80, 0],
      ]);
    });
  });

  it("loses no valid value of a series because of an invalid one in another row", async () => {
    await withClient("V_0_13", async (client) => {
      const device = "root.partly.rows";
      await client.execute(`CREATE TIMESERIES ${device}.i WITH DATATYPE=INT32, ENCODING=PLAIN`);
      const rows = await client.execute(
        `INSERT INTO ${device}(time, i) VALUES (1, 1), (2, 'bad'), (3, 3), (4, 5000000000)`,
      );
      expect(rows.status).toMatchObject({ code: 313, message: expect.stringContaining("measurements [i]") });
      const outcomes = [200, 313, 200];
      const shared = { devices: [device, device, device], measurements: [["i"], ["i"], ["i"]] };
      const values = [now("0100000005"), now("0500000003626164"), now("0100000007")];
      const records = await client.call("insertRecords", { request: { ...shared, values, times: [5n, 6n, 7n] } });
      expect(records.parts?.map(({ code }) => code)).toEqual(outcomes);
      const texts = { ...shared, values: [["8"], ["bad"], ["10"]], times: [8n, 9n, 10n] };
      const strings = await client.call("insertStringRecords", { request: texts });
      expect(strings.parts?.map(({ code }) => code)).toEqual(outcomes);
      const { rows: read } = await client.execute(`SELECT i FROM ${device}`);
      const stored = Buffer.from(read?.values[0] ?? []);
      expect(Array.from({ length: stored.length / 4 }, (_, i) => stored.readInt32BE(4 * i))).toEqual([
        1, 3, 5, 7, 8, 10,
      ]);
    });
  });

  it("creates the same series whether rows are sent singly or together", async () => {
    await withClient("V_0_13", async (client) => {
      const typesOf = async (device: string) => {
        const { rows } = await client.execute(`SHOW TIMESERIES ${device}.*`);
        return Buffer.from(rows?.values[3] ?? [])
          .toString("latin1")
          .match(/[A-Z]+\d*/g);
      };
      await client.execute("INSERT INTO root.types.one(time, a, b) VALUES (1, 123456789, 1)");
      await client.execute("INSERT INTO root.types.many(time, a, b) VALUES (1, 123456789, 1), (2, 1.5, 123456789)");
      expect(await typesOf("root.types.one")).toEqual(["DOUBLE", "FLOAT"]);
      expect(await typesOf("root.types.many")).toEqual(["DOUBLE", "FLOAT"]);
    });
  });

  it("gets a status for each record, also for a new series, and may send nulls", async () => {
    await withClient("V_0_13", async (client) => {
      const device = "root.outcomes.d";
      const values = [now("0100000001"), now("043ff8000000000000"), now("0100000003"), now("fe")];
      const shared = { devices: values.map(() => device), measurements: values.map(() => ["`a b`"]) };
      const { code, parts } = await client.call("insertRecords", {
        request: { ...shared, values, times: [1n, 2n, 3n, 4n] },
      });
      expect([code, parts?.map((part) => part.code)]).toEqual([506, [200, 313, 200, 200]]);
      const nulls = { device, measurements: ["n"], values: now("fe"), time: 9n };
      expect(await client.call("insertRecord", { request: nulls })).toMatchObject({ code: 200 });
      const { columns, rows } = await client.execute(`SELECT * FROM ${device}`);
      expect([columns, rows?.times.length]).toEqual([[`${device}.\`a b\``], 16]);
    });
  });

  it("has its numbers widened from release 1.0 on, and sees times to live", async () => {
    await withClient("V_1_0", async (client) => {
      await client.execute("CREATE TIMESERIES root.wide.d.s WITH DATATYPE=DOUBLE, ENCODING=PLAIN");
      const record = { device: "root.wide.d", measurements: ["s"], values: now("0100000007"), time: 1n };
      expect(await client.call("insertRecord", { request: record })).toMatchObject({ code: 200 });
      const { rows } = await client.execute("SELECT s FROM root.wide.d");
      expect(Buffer.from(rows?.values[0] ?? []).readDoubleBE()).toBe(7);
      await client.execute("SET TTL TO root.wide.** 3600000000000");
      const devices = await client.execute("SHOW DEVICES root.wide.**");
      expect(Buffer.from(devices.rows?.values[3] ?? []).toString("latin1")).toContain("3600000000000");
      expect((await client.call("setTimeZone", { request: { zone: "Mars/Base" } })).code).toBe(703);
    });
  });

  it.each(["V_0_12", "V_0_13", "V_1_0"] as const)(
    "of %s aligns by device after one device has widened",
    async (version) => {
      await withClient(version, async (client) => {
        const top = `root.unlike_${version}`;
        for (const device of ["a", "b"])
          await client.execute(`CREATE TIMESERIES ${top}.${device}.v WITH DATATYPE=INT64, ENCODING=PLAIN`);
        await client.execute(`ALTER TIMESERIES ${top}.a.v SET DATA TYPE DOUBLE`);
        await client.execute(`INSERT INTO ${top}.a(time, v) VALUES (1, 1.5)`);
        await client.execute(`INSERT INTO ${top}.b(time, v) VALUES (1, 4)`);
        const select = () => client.execute(`SELECT v FROM ${top}.* ALIGN BY DEVICE`);
        const result = await select();
        expect(result.status).toMatchObject({ code: 200 });
        const values = Buffer.from(result.rows?.values[1] ?? []);
        expect([values.readDoubleBE(0), values.readDoubleBE(8)]).toEqual([1.5, 4]);
        await client.execute(`INSERT INTO ${top}.b(time, v) VALUES (2, 9007199254740993)`);
        expect((await select()).status.message).toContain("rounded integers");
        // Programs of earlier releases rely on these results, which are DOUBLE.
        const levels = `SELECT max_value(v) FROM ${top}.* GROUP BY LEVEL = 1`;
        for (const sql of [levels, `SELECT v FROM ${top}.* ALIGN BY TAGS()`])
          expect((await client.execute(sql)).status, sql).toMatchObject({ code: 200 });
      });
    },
  );

  it("whose batch was partly rejected does not overwrite later writes", async () => {
    const count = 1500;
    await withClient("V_0_12", async (other) => {
      await other.execute("CREATE TIMESERIES root.left.d.i WITH DATATYPE=INT32, ENCODING=PLAIN");
      const client = await IotdbClient.connect(at(0));
      const statements = Array.from(
        { length: count },
        (_, t) => `INSERT INTO root.left.d(time, n, i) VALUES (${t}, 1, 'x')`,
      );
      const outcome = client.call("executeBatchStatement", { request: { statements } });
      await eventually("a value is written", async () => {
        const { rows } = await other.execute("SELECT n FROM root.left.d WHERE time = 999");
        return (rows?.times.length ?? 0) > 0;
      });
      await other.execute("INSERT INTO root.left.d(time, n) VALUES (999, 777)");
      expect((await outcome).parts?.map(({ code }) => code)).toEqual(statements.map(() => 313));
      const { rows } = await other.execute("SELECT n FROM root.left.d WHERE time = 999");
      expect(Buffer.from(rows?.values[0] ?? []).readFloatBE()).toBe(777);
      client.close();
    });
  });

  it("gets the code of its release when its log-in is refused", async () => {
    const client = await IotdbClient.open(at(0));
    const request = { protocol: 2, zone: "UTC", user: "root", password: "root" };
    const configuration = new Map([
      ["version", "V_1_0"],
      ["sql_dialect", "table"],
    ]);
    expect((await client.call("openSession", { request: { ...request, configuration } })).status.code).toBe(300);
    const later = { ...request, password: "no", configuration: new Map([["version", "V_1_0"]]) };
    expect((await client.call("openSession", { request: later })).status.code).toBe(801);
    client.close();
  });

  it("that does not read its responses gets no more until it does", async () => {
    const client = await IotdbClient.connect(at(2));
    const node = state?.nodes[2]?.pid ?? 0;
    const rows = 200_000;
    const bytes = new Uint8Array(8 * rows);
    const times = new DataView(bytes.buffer);
    for (let i = 0; i < rows; i++) times.setBigInt64(8 * i, BigInt(i));
    const tablet = { device: "root.unread.d", measurements: ["s"], types: [2], rows, times: bytes, values: bytes };
    expect(await client.call("insertTablet", { request: tablet })).toMatchObject({ code: 200 });
    const call = encodeCall("executeStatement", METHODS.executeStatement, {
      request: { sql: "SELECT s FROM root.unread.d", statement: 1n, fetchSize: rows },
    });
    const before = rssMb(node);
    client.socket.pause();
    for (let i = 0; i < amount(30, 100); i++) client.socket.write(call);
    // The node runs the calls of a connection in order, so this insert shows whether it has reached the end.
    const last = { sql: "INSERT INTO root.unread.last(time, s) VALUES (1, 1)", statement: 1n };
    client.socket.write(encodeCall("executeStatement", METHODS.executeStatement, { request: last }));
    await letTimePass(amount(2000, 3000));
    if (checksSpeed) expect(rssMb(node) - before).toBeLessThan(150);
    await withClient("V_0_13", async (other) => {
      const lastHasRun = async () =>
        ((await other.execute("SHOW DEVICES root.unread.last")).rows?.times.length ?? 0) > 0;
      expect(await lastHasRun()).toBe(false);
      client.socket.removeAllListeners("data").resume();
      await eventually("the node goes on once the answers are read", lastHasRun);
    });
    client.close();
  });

  it("reads a result page by page, in the form of its release", async () => {
    await withClient("V_1_0", async (client) => {
      const rows = 2500;
      const times = new DataView(new ArrayBuffer(8 * rows));
      for (let i = 0; i < rows; i++) times.setBigInt64(8 * i, BigInt(i));
      const bytes = new Uint8Array(times.buffer);
      const request = { device: "root.pages.d", measurements: ["s"], types: [2], rows, times: bytes, values: bytes };
      expect(await client.call("insertTablet", { request })).toMatchObject({ code: 200 });
      const sql = "SELECT s FROM root.pages.d";
      const first = await client.call("executeQueryStatementV2", { request: { sql, statement: 1n, fetchSize: 1000 } });
      const counts = [rowsIn(first.blocks)];
      for (;;) {
        const query = first.query ?? 0n;
        const page = await client.call("fetchResultsV2", { request: { fetchSize: 1000, query } });
        if (!page.hasRows) break;
        counts.push(rowsIn(page.blocks));
      }
      expect(counts).toEqual([1000, 1000, 500]);
    });
  });

  it("gets each series with its own times where it asks for that, and LIMIT counts the points of each", async () => {
    await withClient(undefined, async (client) => {
      const columns = async (clause: string) => {
        const first = await client.execute(`SELECT a, b FROM root.apart.d DISABLE ALIGN ${clause}`, 2);
        const pages = [first.unaligned];
        for (;;) {
          const request = { fetchSize: 2, query: first.query ?? 0n };
          const page = await client.call("fetchResults", { request });
          expect(page.isAligned).toBe(false);
          if (!page.hasRows) break;
          pages.push(page.unaligned);
        }
        return [0, 1].map((column) =>
          pages.flatMap((page) => {
            const [times, values] = [page?.times, page?.values].map((all) => Buffer.from(all?.[column] ?? []));
            return Array.from({ length: (times?.length ?? 0) / 8 }, (_, i) => [
              Number(times?.readBigInt64BE(8 * i)),
              values?.readFloatBE(4 * i),
            ]);
          }),
        );
      };
      await client.execute("INSERT INTO root.apart.d(time, a) VALUES (1, 10), (2, 20), (3, 30), (5, 50)");
      await client.execute("INSERT INTO root.apart.d(time, b) VALUES (3, 0.5), (4, 1.5), (5, 2.5)");
      const a = [1, 2, 3, 5].map((time) => [time, 10 * time]);
      const b = [3, 4, 5].map((time) => [time, time - 2.5]);
      expect(await columns("")).toEqual([a, b]);
      expect(await columns("LIMIT 2 OFFSET 1")).toEqual([a.slice(1, 3), b.slice(1, 3)]);
    });
    await withClient("V_1_0", async (client) => {
      expect((await client.execute("SELECT a FROM root.apart.d DISABLE ALIGN")).status.code).toBe(300);
    });
  });

  it("gets aggregates without a statement, over a range or in windows", async () => {
    await withClient("V_1_0", async (client) => {
      const aggregate = async (range: object, aggregates = [0, 7]) => {
        const paths = aggregates.map(() => "root.sums.d.s");
        const { status, columns, rows } = await client.call("executeAggregationQuery", {
          request: { statement: 1n, paths, aggregates, ...range },
        });
        const counts = Buffer.from(rows?.values[0] ?? []);
        return [
          status.code,
          columns,
          Array.from({ length: counts.length / 8 }, (_, i) => counts.readBigInt64BE(8 * i)),
        ];
      };
      await client.execute("INSERT INTO root.sums.d(time, s) VALUES (1, 1), (2, 2), (3, 3), (9, 9)");
      const columns = ["count(root.sums.d.s)", "max_value(root.sums.d.s)"];
      expect(await aggregate({})).toEqual([200, columns, [4n]]);
      expect(await aggregate({ from: 2n, to: 9n })).toEqual([200, columns, [2n]]);
      expect(await aggregate({ from: 0n, to: 10n, interval: 5n })).toEqual([200, columns, [3n, 1n]]);
      expect(await aggregate({}, [9])).toEqual([300, undefined, []]);
    });
  });

  it("that disconnects leaves no session or query behind", async () => {
    const [address = ""] = rpcAddresses(state as LocalClusterState);
    const before = (await statusOf([address])).sessions;
    const client = await IotdbClient.connect(at(0));
    await client.execute("SELECT s FROM root.pages.d", 1);
    client.close();
    await eventually("the session has ended", async () => (await statusOf([address])).sessions <= before);
  });

  it("learns where the leader of a device is", async () => {
    const clients = await Promise.all(addresses().map((address) => IotdbClient.connect(address)));
    const request = { device: "root.iotdb.d1", measurements: ["x"], values: now("043ff8000000000000"), time: 9n };
    await eventually("two of three nodes name the third", async () => {
      const answers = await Promise.all(clients.map((client) => client.call("insertRecord", { request })));
      const named = answers.map(({ redirect }) => redirect && `${redirect.host}:${redirect.port}`);
      const leader = named.indexOf(undefined);
      return named.filter((address) => address === at(leader)).length === 2;
    });
    for (const client of clients) client.close();
  });
});

/** Sums the row counts of blocks. In each block, the count follows the column types. */
function rowsIn(blocks: readonly Uint8Array[] = []): number {
  return blocks.reduce((sum, block) => sum + Buffer.from(block).readInt32BE(4 + Buffer.from(block).readInt32BE(0)), 0);
}

it("whatever bytes arrive, the node keeps running, responds in time and uses bounded memory", async () => {
  const node = state?.nodes[1];
  const result = await fuzz({ address: at(1), pid: node?.pid ?? 0, cases: amount(500, 1500), seed: SEED });
  const what = JSON.stringify(result);
  expect(result.answered, what).toBeGreaterThan(0);
  if (checksSpeed) expect(result.worstMs, what).toBeLessThan(5000);
  if (checksSpeed) expect(result.grownMiB, what).toBeLessThan(400);
});
