import { readFileSync } from "node:fs";
import type { LocalClusterState } from "@ringtide/cli";
import { eventually } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { IotdbClient } from "../../support/iotdb-client.ts";

/** Tests that statements from IoTDB clients get the responses of the client's release. */

let state: LocalClusterState | undefined;

beforeAll(async () => {
  state = await startTestCluster({ nodes: 1 });
});

afterAll(() => endTestCluster(state));

async function withClient<T>(version: string, use: (client: IotdbClient) => Promise<T>): Promise<T> {
  const client = await IotdbClient.connect(state?.nodes[0]?.iotdb ?? "", version);
  try {
    return await use(client);
  } finally {
    client.close();
  }
}

const RELEASES = ["V_0_12", "V_0_13", "V_1_0"];

/** Decodes a column of length-prefixed texts. */
function textsOf(bytes: Uint8Array | undefined): readonly string[] {
  const texts: string[] = [];
  const column = Buffer.from(bytes ?? []);
  for (let at = 0; at < column.length; ) {
    const end = at + 4 + column.readInt32BE(at);
    texts.push(column.toString("utf8", at + 4, end));
    at = end;
  }
  return texts;
}

/** Runs a statement, and returns its status code, its columns and their texts. */
async function shown(client: IotdbClient, sql: string) {
  const { status, columns, rows } = await client.execute(sql);
  return { code: status.code, columns, texts: rows?.values.map(textsOf) };
}

describe("an IoTDB client", () => {
  it.each(RELEASES)("of %s creates aligned series, and inserts into them", async (release) => {
    await withClient(release, async (client) => {
      const device = `root.${release}.d`;
      const created = await client.execute(
        `CREATE ALIGNED TIMESERIES ${device}(a INT32 ENCODING=RLE COMPRESSOR=SNAPPY, b DOUBLE, encoding=GORILLA, c TEXT)`,
      );
      expect(created.status).toMatchObject({ code: 200 });
      const inserted = await client.execute(`INSERT INTO ${device}(time, a, b) ALIGNED VALUES (1, 2, 3.5)`);
      expect(inserted.status).toMatchObject({ code: 200 });
      const { columns, types, rows } = await client.execute(`SELECT a, b, c FROM ${device}`);
      expect([columns, types]).toEqual([
        [`${device}.a`, `${device}.b`, `${device}.c`],
        ["INT32", "DOUBLE", "TEXT"],
      ]);
      expect(Buffer.from(rows?.values[0] ?? []).readInt32BE()).toBe(2);
    });
  });

  it.each(RELEASES)("of %s may use MAX_POINT_NUMBER, FLUSH options and SET SYSTEM TO WRITABLE", async (release) => {
    await withClient(release, async (client) => {
      await client.execute(`SET STORAGE GROUP TO root.words_${release}`);
      for (const sql of [
        `CREATE TIMESERIES root.words_${release}.d.s WITH DATATYPE=FLOAT, ENCODING=RLE, MAX_POINT_NUMBER=3`,
        `FLUSH root.words_${release} TRUE`,
        "FLUSH",
        "SET SYSTEM TO WRITABLE",
      ])
        expect([sql, (await client.execute(sql)).status.code]).toEqual([sql, 200]);
    });
  });

  it("sees the built-in functions, and empty lists of other objects, in the columns of its release", async () => {
    const empty = (columns: readonly string[]) => ({ code: 200, columns, texts: columns.map(() => []) });
    await withClient("V_0_13", async (client) => {
      const functions = await shown(client, "SHOW FUNCTIONS");
      expect(functions.columns).toEqual(["function name", "function type", "class name (UDF)"]);
      expect(functions.texts?.[0]).toEqual(expect.arrayContaining(["ABS", "AVG", "COUNT", "TOP_K"]));
      expect(functions.texts?.[0]).not.toContain("VAR_POP");
      const triggers = ["trigger name", "status", "event", "path", "class name", "attributes"];
      expect(await shown(client, "SHOW TRIGGERS")).toEqual(empty(triggers));
      const queries = ["cq name", "every interval", "for interval", "boundary", "query sql", "target path"];
      expect(await shown(client, "SHOW CONTINUOUS QUERIES")).toEqual(empty(queries));
      expect(await shown(client, "SHOW SCHEMA TEMPLATES")).toEqual(empty(["template name"]));
    });
    await withClient("V_1_0", async (client) => {
      const functions = await shown(client, "SHOW FUNCTIONS");
      expect(functions.columns).toEqual(["FunctionName", "FunctionType", "ClassName(UDF)", "State"]);
      expect(functions.texts?.[0]).toEqual(expect.arrayContaining(["ABS", "AVG", "COUNT", "VAR_POP"]));
      expect(functions.texts?.[0]).not.toContain("MEDIAN");
      const triggers = ["TriggerName", "Event", "Type", "State", "PathPattern", "ClassName", "NodeID"];
      expect(await shown(client, "SHOW TRIGGERS")).toEqual(empty(triggers));
      expect(await shown(client, "SHOW CQS")).toEqual(empty(["CQId", "Query", "State"]));
      expect(await shown(client, "SHOW DEVICE TEMPLATES")).toEqual(empty(["TemplateName"]));
    });
  });

  it.each(["V_0_13", "V_1_0"])("of %s gets figures beside the rows of a traced query", async (release) => {
    await withClient(release, async (client) => {
      const device = `root.traced_${release}.d`;
      for (const time of [1, 2]) await client.execute(`INSERT INTO ${device}(time, a, b) VALUES (${time}, 2, 3)`);
      await client.execute("FLUSH");
      await client.execute(`INSERT INTO ${device}(time, a) VALUES (3, 4)`);
      const select = `SELECT abs(a) FROM ${device} WHERE b > 0`;
      const { status, columns, tracing } = await client.execute(`TRACING ${select}`);
      expect([status.code, columns]).toEqual([200, [`abs(${device}.a)`]]);
      // IoTDB clients print the statistics before the last activity.
      expect(tracing?.activities).toEqual([
        `statement: TRACING ${select}`,
        "parsed",
        expect.stringMatching(/^scan: 2 series of 1 groups, \d+ bytes$/),
        "merge by time: 2 rows",
        "compute: 2 rows",
        "first page answered",
      ]);
      const elapsed = tracing?.elapsedMs ?? [];
      expect(elapsed).toEqual(elapsed.toSorted((a, b) => Number(a - b)));
      expect([elapsed.length, elapsed[0]]).toEqual([6, 0n]);
      expect(tracing).toMatchObject({ series: 2, files: 1, blocks: 1, rowsOfBlocks: 2n, blocksRead: 1 });
      expect((await client.execute(select)).tracing).toBe(undefined);
    });
  });

  it("has the node log its queries between TRACING ON and TRACING OFF", async () => {
    await withClient("V_0_12", async (client) => {
      await client.execute("INSERT INTO root.logged.d(time, s) VALUES (1, 1)");
      const select = async (name: string) =>
        (await client.execute(`SELECT s AS ${name} FROM root.logged.d`)).status.code;
      expect(await select("before")).toBe(200);
      for (const [word, name] of [
        ["ON", "during"],
        ["OFF", "after"],
      ] as const)
        expect([(await client.execute(`TRACING ${word}`)).status.code, await select(name)]).toEqual([200, 200]);
      const log = () => readFileSync(state?.nodes[0]?.logFile ?? "", "utf8");
      await eventually("the query is in the log", async () => log().includes("traced query"));
      const traced = log()
        .split("\n")
        .filter((line) => line.includes("traced query"));
      expect(traced).toEqual([expect.stringMatching(/AS during FROM.*"series":1.*"merge by time","rows":1/)]);
    });
  });

  it.each(RELEASES)("of %s counts devices, series and storage groups", async (release) => {
    await withClient(release, async (client) => {
      await client.execute("INSERT INTO root.counted.d(time, a, b) VALUES (1, 2, 3)");
      for (const [what, count] of [
        ["DEVICES root.counted.**", 1],
        ["TIMESERIES root.counted.**", 2],
      ] as const) {
        const { status, rows } = await client.execute(`COUNT ${what}`);
        const number = Buffer.from(rows?.values[0] ?? []);
        expect([what, status.code, number.at(-1)]).toEqual([what, 200, count]);
      }
      const groups = await client.execute(`COUNT ${release === "V_1_0" ? "DATABASES" : "STORAGE GROUP"}`);
      expect([groups.status.code, groups.types]).toEqual([200, ["INT32"]]);
    });
  });

  it("unsets a TTL on everything below a storage group", async () => {
    await withClient("V_1_0", async (client) => {
      await client.execute("CREATE DATABASE root.ttl");
      await client.execute("SET TTL TO root.ttl.** 3600000");
      expect((await client.execute("UNSET TTL FROM root.ttl.**")).status).toMatchObject({ code: 200 });
      expect((await shown(client, "SHOW TTL ON root.ttl.**")).texts?.[1]).toEqual(["INF"]);
    });
  });

  it("from release 1.0 on may send any statement through any call", async () => {
    await withClient("V_1_0", async (client) => {
      const ask = (sql: string) => ({ request: { sql, statement: 1n, fetchSize: 100 } });
      const insert = "INSERT INTO root.calls.d(time, s) VALUES (1, 1)";
      expect((await client.call("executeQueryStatementV2", ask(insert))).status).toMatchObject({ code: 200 });
      const select = "SELECT s FROM root.calls.d";
      for (const call of ["executeUpdateStatement", "executeUpdateStatementV2"] as const) {
        expect((await client.call(call, ask("SHOW DATABASES"))).status).toMatchObject({ code: 200 });
        expect(await client.call(call, ask(select))).toMatchObject({ columns: ["root.calls.d.s"] });
      }
      const statements = [insert, select, "SHOW DATABASES"];
      expect(await client.call("executeBatchStatement", { request: { statements } })).toMatchObject({ code: 200 });
    });
    await withClient("V_0_13", async (client) => {
      const request = { sql: "SHOW STORAGE GROUP", statement: 1n };
      expect((await client.call("executeUpdateStatement", { request })).status.code).toBe(400);
    });
  });

  it("may name the time column once, and other columns as often as its release allows", async () => {
    for (const release of RELEASES)
      await withClient(release, async (client) => {
        const insert = async (columns: string) =>
          (await client.execute(`INSERT INTO root.twins_${release}.d(${columns}) VALUES (5, 6, 7)`)).status.code ===
          200;
        expect([release, await insert("time, a, time"), await insert("time, a, timestamp")]).toEqual([
          release,
          false,
          false,
        ]);
        expect([release, await insert("time, b, b")]).toEqual([release, release === "V_0_12"]);
      });
  });

  it("of 0.12 may end a string with a backslash", async () => {
    await withClient("V_0_12", async (client) => {
      const insert = async (values: string) =>
        (await client.execute(`INSERT INTO root.texts.d(time, s, t) VALUES ${values}`)).status;
      expect(await insert(String.raw`(1, 'C:\', 'D:\')`)).toMatchObject({ code: 200 });
      expect(await insert(String.raw`(2, "C:\", 'it\'s')`)).toMatchObject({ code: 200 });
      const { texts } = await shown(client, String.raw`SELECT s, t FROM root.texts.d WHERE s = 'C:\'`);
      expect(texts).toEqual([
        ["C:\\", "C:\\"],
        ["D:\\", String.raw`it\'s`],
      ]);
    });
  });

  it("may use any device name in backquotes, and gets the same spelling in column headers and cells", async () => {
    await withClient("V_1_0", async (client) => {
      const labels = '{"mount":"C:\\\\","note":"two\nlines, `quoted`"}';
      const monitor = "root.monitor.windows.`disk-io`.`123`";
      const device = `${monitor}.\`${labels.replaceAll("`", "``")}\``;
      const eight = (value: number) => {
        const bytes = Buffer.alloc(8);
        bytes.writeBigInt64BE(BigInt(value));
        return bytes;
      };
      const tablet = { device, measurements: ["usage", "nodes"], types: [2, 2], rows: 1, times: eight(1) };
      const values = Buffer.concat([eight(70), eight(3)]);
      await eventually("all members know such names", async () => {
        return (await client.call("insertTablet", { request: { ...tablet, values } })).code === 200;
      });
      // A name in backquotes is never a keyword.
      const { columns, rows } = await client.execute(`SELECT \`nodes\`, \`usage\` FROM ${device}`);
      expect([columns, Buffer.from(rows?.values[0] ?? [])]).toEqual([[`${device}.nodes`, `${device}.usage`], eight(3)]);
      const first = async (sql: string) => (await shown(client, sql)).texts?.[0];
      expect(await first(`SHOW DEVICES ${monitor}.*`)).toEqual([device]);
      expect(await first(`SHOW TIMESERIES ${device}.nodes`)).toEqual([`${device}.nodes`]);
      expect(await first(`SHOW CHILD PATHS ${monitor}`)).toEqual([device]);
      expect(await first(`SELECT LAST nodes FROM ${device}`)).toEqual([`${device}.nodes`]);
      expect(await first(`SELECT nodes FROM ${monitor}.* ALIGN BY DEVICE`)).toEqual([device]);
      const counted = await client.execute(`SELECT count(usage) AS \`how-many\`, count(nodes) FROM ${device}`);
      expect(counted.columns).toEqual(["how-many", `count(${device}.nodes)`]);
      expect((await client.execute(`DELETE TIMESERIES ${device}.\`nodes\``)).status).toMatchObject({ code: 200 });
      expect(await first(`SHOW TIMESERIES ${device}.*`)).toEqual([`${device}.usage`]);
    });
  });
});
