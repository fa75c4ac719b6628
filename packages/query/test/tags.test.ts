import { tagNode } from "@ringtide/common";
import type { DialectName } from "@ringtide/session";
import { DataType } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import { noteText } from "../src/note.ts";
import type { NaiveSeries } from "./support/naive-reader.ts";
import { TestCluster } from "./support/test-cluster.ts";

/** The values are at the times 1, 2 and so on. */
function series(path: string, values: readonly number[], tags?: Record<string, string>): NaiveSeries {
  const dot = path.lastIndexOf(".");
  return {
    ...{ device: `root.t.${path.slice(0, dot)}`, measurement: path.slice(dot + 1), type: DataType.DOUBLE },
    tags: tags && new Map(Object.entries(tags)),
    points: values.map((value, at) => ({ time: BigInt(at + 1), value })),
  };
}

const SERIES = [
  series("cpu.host:a.idle", [10, 90]),
  series("cpu.core:0.host:a.idle", [80, 20]),
  series("cpu.host:b.zone:eu.idle", [70, 60]),
  series("cpu.host:b.zone:eu.heat", [1, 2], { host: "c", unit: "C" }),
  series("cpu.plain.idle", [5]),
  series("mem.host:a.used", [0, 1]),
  series("mem.host:b.used", [1, 0]),
];

function cluster(settings: Partial<TestCluster> = {}, all = SERIES): TestCluster {
  return Object.assign(TestCluster.naive(all, ["root.t"]), settings);
}

async function rows(sql: string, asked = cluster(), dialect: DialectName = "ringtide"): Promise<unknown[][]> {
  return (await asked.rows(sql, "UTC", dialect)).rows.map(({ values }) => [...values]);
}

const CPU = "FROM root.t.cpu.**";

describe("a condition on tags", () => {
  it.each<[string, unknown[][]]>([
    [`SELECT sum(idle) ${CPU} WHERE TAGS(host) = 'a'`, [[100, 100]]],
    [`SELECT sum(idle) ${CPU} WHERE TAGS(host) = ''`, [[5]]],
    [`SELECT sum(idle) ${CPU} WHERE TAGS(host) != 'a' AND time = 1`, [[70, 5]]],
    // The stored tag hides the one in the path.
    [`SELECT sum(*) ${CPU} WHERE TAGS(host) = 'b'`, [[130]]],
    [`SELECT sum(*) ${CPU} WHERE TAGS(host) = 'c' AND TAGS(zone) LIKE 'e_'`, [[3]]],
    [`SELECT sum(idle) ${CPU} WHERE TAGS(host) REGEXP '^[ab]' GROUP BY LEVEL = 2`, [[230, 100]]],
    [`SELECT LAST idle ${CPU} WHERE TAGS(core) = 0`, [["root.t.cpu.core:0.host:a.idle", "20.0", "DOUBLE"]]],
    [`SELECT idle ${CPU} WHERE TAGS(host) = 'b' AND time = 3 FILL(previous)`, [[60]]],
    [`SELECT sum(idle) ${CPU} WHERE TAGS(host) != 'a' SLIMIT 1`, [[130]]],
    // A condition on values reads the chosen devices, other series with the tags, and its full paths.
    [`SELECT idle ${CPU} WHERE TAGS(host) = 'b' AND idle > 65`, [[70]]],
    [`SELECT heat ${CPU} WHERE TAGS(unit) = 'C' AND idle > 65`, [[1]]],
    [`SELECT heat ${CPU} WHERE TAGS(unit) = 'C' AND idle > 65 ALIGN BY DEVICE`, [["root.t.cpu.host:b.zone:eu", 1]]],
    ["SELECT cpu.**.idle FROM root.t WHERE TAGS(host) = 'b' AND mem.*.used = 1", [[70]]],
    [`SELECT idle ${CPU} WHERE TAGS(host) = 'b' AND root.t.mem.host:a.used = 1`, [[60]]],
    ["SELECT idle FROM root.t.cpu.host:a, root.t.cpu.plain WHERE TAGS(host) = 'a' AND idle > 50", [[90]]],
  ])("%s", async (sql, expected) => {
    for (const computesHere of [false, true]) expect(await rows(sql, cluster({ computesHere }))).toEqual(expected);
  });

  it("finds any key and value, and never part of another node", async () => {
    const texts = ["a", "a:b", "a.b", "%", "%3A", 'say "x"\\\n', "😀", ""];
    const all = texts.map((text, at) => series(`${tagNode(text, `${text}:`)}.${tagNode("b", "a:")}.s`, [at]));
    for (const [at, text] of texts.entries()) {
      const quoted = text.replaceAll("\\", "\\\\");
      const sql = `SELECT s FROM root.t.** WHERE TAGS('${quoted}') = '${quoted}:'`;
      expect(await rows(sql, cluster({}, all)), sql).toEqual([[at]]);
      expect(await rows(`SHOW TAG VALUES WITH KEY = '${quoted}'`, cluster({}, all))).toEqual([[`${text}:`]]);
    }
    expect((await rows("SHOW TAG KEYS", cluster({}, all))).flat()).toEqual([...texts, "b"].sort());
  });

  it.each(["SELECT LAST idle", "SELECT sum(idle)"])("is not answered from the cache of another: %s", async (select) => {
    const asked = cluster();
    for (const pattern of ["a", "b", "a"]) {
      const sql = `${select} ${CPU} WHERE TAGS(host) LIKE '${pattern}'`;
      expect(await rows(sql, asked)).toEqual(await rows(sql));
    }
  });

  it.each([
    [`SELECT idle ${CPU} WHERE TAGS(host) = 'z'`, "no series match root.t.cpu.**.idle and the condition on tags"],
    ["SELECT idle FROM root.t.cpu.host:a WHERE TAGS(host) = 'b'", "host:a.idle and the condition on tags"],
    [`SELECT idle ${CPU} WHERE TAGS(hosts) = 'a' ALIGN BY DEVICE`, "none has a tag hosts, did you mean host?"],
    ["SELECT LAST * FROM root.t.cpu.plain WHERE TAGS(host) = 'a'", "the path has no series with tags"],
    ["SELECT idle FROM root.t.cpu WHERE TAGS(host) = 'a'", "write FROM root.t.cpu.** for the devices with tags"],
    [`SELECT idle ${CPU} WHERE host = 'a'`, "host is a tag, so write TAGS(host)"],
    // The tags are not the reason if the path matches nothing.
    ["SELECT LAST * FROM root.t.gpu WHERE TAGS(host) = 'a'", "no series below root.t.gpu, did you mean root.t.cpu?"],
    [`SELECT idle+heat ${CPU} WHERE TAGS(host) = 'a'`, "root.t.cpu.**.heat and the condition on tags"],
    ["SHOW TAG VALUES root.t WITH KEY = Host", "none has a tag Host, did you mean host?"],
    ["SHOW TIMESERIES root.t WHERE TAGS(zone) = 'eu'", "zone is a tag in paths"],
  ])("that leaves nothing gives a note: %s", async (sql, note) => {
    const { rows: found, result } = await cluster().rows(sql);
    expect([found, result.notes?.map(noteText)]).toEqual([[], [expect.stringContaining(note)]]);
  });

  it("is a step of EXPLAIN, before the scan", async () => {
    expect((await rows(`EXPLAIN SELECT idle ${CPU} WHERE TAGS(host) = 'a'`)).slice(0, 2)).toEqual([
      ["choose series by the tags host", "replicas of 3 groups", null],
      ["scan", "replicas of 3 groups", 2n],
    ]);
  });

  it("with an invalid pattern is refused", async () => {
    await expect(rows(`SELECT idle ${CPU} WHERE TAGS(host) REGEXP '('`)).rejects.toMatchObject({
      code: "SQL_SEMANTIC",
    });
  });
});

describe("GROUP BY TAGS", () => {
  const FILTERED = `SELECT sum(idle) ${CPU} WHERE idle > 65 GROUP BY TAGS(host)`;

  it.each([false, true])("filters each device by its own rows (on the coordinator: %s)", async (computesHere) => {
    expect(await rows(FILTERED, cluster({ computesHere }))).toEqual([
      ["a", 170],
      ["b", 70],
      [null, null],
    ]);
  });

  it("applies a condition on a full path to all devices", async () => {
    const sql = "SELECT sum(used) FROM root.t.mem.* WHERE root.t.cpu.host:a.idle > 50 GROUP BY TAGS(host)";
    const { rows: found, result } = await cluster().rows(sql);
    expect(found.map(({ values }) => values.join())).toEqual(["a,1", "b,0"]);
    expect(result.notes?.map(noteText)).toEqual([]);
  });

  it.each([false, true])("names a key that no series has (on the coordinator: %s)", async (computesHere) => {
    const notesOf = async (keys: string) =>
      (await cluster({ computesHere }).rows(`SELECT sum(idle) ${CPU} GROUP BY TAGS(${keys})`)).result.notes?.map(
        noteText,
      );
    expect(await notesOf("zone, hosts")).toEqual(["series of root.t.cpu.**: none has a tag hosts, did you mean host?"]);
    expect(await notesOf("zone, host")).toEqual([]);
  });
});

describe("FROM path.**", () => {
  const all = [...SERIES, series("cpu.idle", [1]), series("disk.free", [1]), series("cpu.plain.core.idle", [1])];
  const notesOf = async (sql: string, settings: Partial<TestCluster> = {}) =>
    (await cluster(settings, all).rows(sql)).result.notes?.map(noteText);

  it.each([
    `SELECT idle ${CPU}`,
    `SELECT * ${CPU} ALIGN BY DEVICE`,
    `SELECT LAST heat, idle ${CPU}`,
    `SELECT sum(idle) ${CPU} GROUP BY LEVEL = 2`,
    `SELECT sum(idle) ${CPU} GROUP BY TAGS(host)`,
    `SELECT sum(idle) ${CPU} ALIGN BY TAGS(host)`,
    `SELECT TAGS('a b'), * ${CPU} ALIGN BY TAGS()`,
  ])("says that it leaves out the series without tags: %s", async (sql) => {
    expect(await notesOf(sql)).toEqual([
      "root.t.cpu.idle has no tags in its path and is left out: to include it, write FROM root.t.cpu, root.t.cpu.**",
    ]);
  });

  it.each(["SELECT free FROM root.t.disk.**", "SELECT free FROM root.t.disk.** ALIGN BY TAGS()"])(
    "names the device if only it has the series: %s",
    async (sql) => {
      expect(await notesOf(sql)).toEqual([
        "no series match root.t.disk.**.free: write FROM root.t.disk for the series of that device itself",
      ]);
    },
  );

  it.each([
    "SELECT idle FROM root.t.cpu, root.t.cpu.**",
    "SELECT sum(idle) FROM root.t.cpu, root.t.cpu.** ALIGN BY TAGS(host)",
    `SELECT heat ${CPU}`,
    `SELECT idle ${CPU} WHERE TAGS(host) = 'a'`,
    `SELECT idle ${CPU} WHERE TAGS(host) = 'a' ALIGN BY TAGS(host)`,
    "SELECT idle FROM root.t.cpu.plain.**",
    "SELECT idle FROM root.t.**",
  ])("has no note if nothing is missing, or the tree has no tags: %s", async (sql) => {
    expect(await notesOf(sql)).toEqual([]);
  });

  it("does not name a series that the user may not read", async () => {
    expect(await notesOf(`SELECT idle ${CPU}`, { visible: ["root.t.cpu.host:a"] })).toEqual([]);
  });
});

describe("SHOW TAG", () => {
  it("lists many values in order with little memory if it has a LIMIT", async () => {
    const all = Array.from({ length: 600 }, (_, at) => series(`id:${1000 + ((at * 7) % 600)}.s`, []));
    const small = cluster({ maxMemoryBytes: 12_000 }, all);
    expect(await rows("SHOW TAG VALUES WITH KEY = id LIMIT 2 OFFSET 3", small)).toEqual([["1003"], ["1004"]]);
    await expect(rows("SHOW TAG VALUES WITH KEY = id", small)).rejects.toThrow("use LIMIT");
  });

  it("reveals only the tags of series that the user may read", async () => {
    const limited = cluster({ visible: ["root.t.cpu.host:b.zone:eu.idle"] });
    expect(await rows("SHOW TAG KEYS", limited)).toEqual([["host"], ["zone"]]);
    expect(await rows("SHOW TAG VALUES WITH KEY = host", limited)).toEqual([["b"]]);
    expect(await rows(`SELECT sum(*) ${CPU} GROUP BY TAGS(host)`, limited)).toEqual([["b", 130]]);
    expect(await rows(`SELECT sum(idle) ${CPU} WHERE heat > 0 GROUP BY TAGS(host)`, limited)).toEqual([["b", null]]);
    const { result } = await limited.rows(`SELECT * ${CPU} WHERE TAGS(units) = 'C'`);
    expect(result.notes?.map(noteText)).toEqual([expect.stringMatching(/none has a tag units$/)]);
  });
});

it.each(["iotdb-0.12", "iotdb-0.13", "iotdb-1"] as const)("clients of %s can use tags", async (dialect) => {
  const ask = (sql: string) => rows(sql, cluster(), dialect);
  expect(await ask(`SELECT sum(idle) ${CPU} WHERE TAGS(zone) = 'eu' GROUP BY TAGS(host)`)).toEqual([["b", 130]]);
  expect(await ask(`SELECT idle ${CPU} WHERE TAGS(zone) = 'eu'`)).toEqual([[70], [60]]);
  expect(await ask("SHOW TAG VALUES root.t.cpu WITH KEY = host")).toEqual([["a"], ["b"], ["c"]]);
});
