import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { noteText } from "../src/note.ts";
import { Factory } from "./support/factory.ts";

let factory: Factory;

beforeAll(async () => {
  factory = await Factory.open();
});

afterEach(() => {
  factory.visible = undefined;
  factory.computesHere = false;
});

afterAll(async () => {
  await factory.engines.close();
});

describe("SHOW and COUNT", () => {
  it.each<[string, readonly string[]]>([
    ["SHOW TIMESERIES WHERE city = Beijing", ["d1.s1", "d1.s2", "d2.s1"]],
    ["SHOW TIMESERIES root.f.*.s1 WHERE TAGS(city) = 'Beijing'", ["d1.s1", "d2.s1"]],
    ["SHOW TIMESERIES WHERE city = 'beijing'", []],
    [`SHOW TIMESERIES WHERE "city" CONTAINS 'ang'`, ["d3.s1", "d4.s1"]],
    ["SHOW TIMESERIES WHERE TAGS(workshop) CONTAINS 'w' LIMIT 2 OFFSET 1", ["d2.s1", "d3.s1"]],
    ["SHOW LATEST TIMESERIES WHERE city = Beijing", ["d1.s1", "d2.s1", "d1.s2"]],
    ["SHOW TIMESERIES WHERE TIMESERIES CONTAINS 'd5.S'", ["D5.s1"]],
    ["SHOW TIMESERIES WHERE DATATYPE = int32", ["d1.s2"]],
    ["SHOW TIMESERIES WHERE time > 1", ["d1.s1", "d2.s1", "d2.s2"]],
    ["SHOW TIMESERIES WHERE 2 < time OR time = 0", ["d1.s1"]],
    ["SHOW TIMESERIES root.f.D5 WHERE time != 7", ["D5.s1"]],
    ["SHOW TIMESERIES root.f.*.heat", ["d1.s1", "d2.s2", "d3.heat"]],
    ["SHOW TIMESERIES root.f.*.heat WHERE city = Beijing", ["d1.s1"]],
    ["COUNT TIMESERIES WHERE TAGS(city) CONTAINS 'n'", ["5"]],
    ["COUNT TIMESERIES WHERE time >= 2", ["3"]],
    ["SHOW DEVICES WHERE DEVICE CONTAINS 'F.d5'", ["D5"]],
    ["SHOW DEVICES WITH DATABASE WHERE TEMPLATE = 't'", ["d3"]],
    ["SHOW DEVICES WHERE TEMPLATE != 't'", ["d4"]],
    ["SHOW DEVICES WHERE TEMPLATE IS NOT NULL", ["d3", "d4"]],
    ["SHOW DEVICES WHERE TEMPLATE IS NULL LIMIT 2", ["D5", "d1"]],
    ["SHOW DEVICES WHERE time >= 2 AND time < 3", ["d1", "d2"]],
    ["COUNT DEVICES WHERE time > 2", ["1"]],
    ["SHOW CHILD PATHS root.f LIMIT 2 OFFSET 1", ["d1", "d2"]],
    ["SHOW CHILD NODES root.f.* OFFSET 2", ["s2", "heat"]],
  ])("%s", async (sql, expected) => {
    expect(await factory.found(sql)).toEqual(expected);
  });

  it("count what a tag finds by level", async () => {
    expect((await factory.table("COUNT TIMESERIES WHERE city = Beijing GROUP BY LEVEL = 2")).slice(1)).toEqual([
      ["root.f.d1", "2"],
      ["root.f.d2", "1"],
    ]);
  });

  it("show the properties of a series in the shape of each release", async () => {
    const shown = async (...[sql, dialect]: Parameters<Factory["table"]>) => {
      const [names = [], row = []] = await factory.table(`SHOW TIMESERIES ${sql} root.f.d1.s1`, dialect);
      return names.map((name, at) => `${name}: ${row[at]}`).filter((_, at) => at === 1 || at > 5);
    };
    const own = [
      "alias: heat",
      'tags: {"city":"Beijing","workshop":"w1"}',
      String.raw`attributes: {"10":"x","9":"y","__proto__":"a \"b\""}`,
    ];
    expect(await shown("")).toEqual(own);
    expect(await shown("DETAILS")).toEqual([
      ...own,
      "deadband: SDT",
      'deadband parameters: {"compdev":"2"}',
      "max point number: 3",
    ]);
    const [alias, tags, attributes] = await shown("", "iotdb-0.12");
    expect(attributes).toContain('"__proto__":"a "b""');
    expect(await shown("", "iotdb-0.13")).toEqual([
      alias,
      tags,
      attributes,
      "deadband: SDT",
      "deadband parameters: {compdev=2}",
    ]);
    expect((await shown("", "iotdb-1")).slice(3)).toEqual([
      "Deadband: SDT",
      "DeadbandParameters: {compdev=2}",
      "ViewType: BASE",
    ]);
  });

  it("show which devices are aligned, and their templates", async () => {
    expect(await factory.table("SHOW DEVICES root.f.d2")).toEqual([["devices"], ["root.f.d2"]]);
    expect(await factory.table("SHOW DEVICES DETAILS LIMIT 2 OFFSET 2")).toEqual([
      ["devices", "isAligned", "template"],
      ["root.f.d2", "true", null],
      ["root.f.d3", "false", "t"],
    ]);
    expect(await factory.table("SHOW DEVICES root.f.d2 WITH STORAGE GROUP", "iotdb-0.13")).toEqual([
      ["devices", "storage group", "isAligned"],
      ["root.f.d2", "root.f", "true"],
    ]);
    expect(await factory.table("SHOW DEVICES root.f.d3 WITH STORAGE GROUP", "iotdb-1")).toEqual([
      ["Device", "Database", "IsAligned", "Template", "TTL(ms)"],
      ["root.f.d3", "root.f", "false", "t", "INF"],
    ]);
  });

  it("add a note if no series has the tag", async () => {
    const sql = "SHOW TIMESERIES root.** WHERE town = Beijing";
    expect((await factory.rows(sql)).result.notes?.map(noteText)).toEqual(["no series has a tag town"]);
    expect((await factory.rows("SHOW TIMESERIES WHERE city = Rome")).result.notes?.map(noteText)).toEqual([]);
    await expect(factory.found(sql, "iotdb-0.13")).rejects.toMatchObject({ code: "PROPERTY_INVALID" });
    expect(await factory.found(sql, "iotdb-1")).toEqual([]);
  });

  it.each([
    ["SHOW TIMESERIES WHERE DATATYPE = INT", "is not a data type"],
    ["SHOW DEVICES WHERE s1 > 1", "but not by value"],
    ["SHOW DEVICES WHERE TEMPLATE < 't'", "TEMPLATE takes"],
  ])("refuse %s", async (sql, message) => {
    await expect(factory.found(sql)).rejects.toThrow(message);
  });
});

describe("an alias", () => {
  it("names its series in a result, beside series that have that name", async () => {
    expect(await factory.table("SELECT heat FROM root.f.* WHERE time <= 2")).toEqual([
      ["root.f.d1.heat", "root.f.d2.heat", "root.f.d3.heat"],
      [1, 1, 5, 8],
      [2, 2, 6, null],
    ]);
    expect(await factory.table("SELECT max_value(heat) FROM root.f.* ALIGN BY DEVICE")).toEqual([
      ["Device", "max_value(heat)"],
      ["root.f.d1", 4],
      ["root.f.d2", 6],
      ["root.f.d3", 8],
    ]);
  });

  it("can be selected along with the name, and wildcards do not match it", async () => {
    expect(await factory.table("SELECT heat, * FROM root.f.d1 WHERE heat > 2 AND s1 < 4")).toEqual([
      ["root.f.d1.heat", "root.f.d1.s1", "root.f.d1.s2"],
      [3, 3, 3, null],
    ]);
    expect(await factory.table("SELECT s1 FROM root.f.* WHERE heat = 6 ALIGN BY DEVICE")).toEqual([
      ["Device", "s1"],
      [2, "root.f.d2", 20],
    ]);
  });

  it("is what SELECT LAST shows, but not from release 1.0 on", async () => {
    const sql = "SELECT LAST speed FROM root.f.d1";
    expect((await factory.table(sql))[1]).toEqual([1, "root.f.d1.speed", "7", "INT32"]);
    expect((await factory.table(sql, "iotdb-0.13"))[1]).toEqual([1, "root.f.d1.speed", "7", "INT32"]);
    expect((await factory.table(sql, "iotdb-1"))[1]).toEqual([1, "root.f.d1.s2", "7", "INT32"]);
  });
});

describe("GROUP BY TAGS", () => {
  it.each([false, true])("has a row for each value (computed on the coordinator: %s)", async (computesHere) => {
    factory.computesHere = computesHere;
    expect(await factory.table("SELECT avg(s1) AS mean, count(*) FROM root.f.* GROUP BY TAGS(city)")).toEqual([
      ["city", "mean", "count(empty)", "count(s1)", "count(s2)", "count(heat)"],
      ["Beijing", 40 / 6, null, 6n, 1n, null],
      ["Shanghai", 150, null, 2n, null, null],
      [null, 9, 0n, 1n, 2n, 1n],
    ]);
  });

  it("has them for each window", async () => {
    const sql = "SELECT sum(s1), __endTime FROM root.f.* WHERE time > 0 GROUP BY ([1, 5), 2ms), TAGS(workshop)";
    expect(await factory.table(`${sql} ORDER BY TIME DESC LIMIT 4`)).toEqual([
      ["workshop", "sum(s1)", "__endTime"],
      [3, "w1", 7, 4n],
      [3, "w2", null, 4n],
      [3, null, null, 4n],
      [1, "w1", 103, 2n],
    ]);
  });

  it("has the order that the manual of IoTDB shows", async () => {
    const rows = await factory.table("SELECT avg(s1) FROM root.f.** GROUP BY TAGS(city, workshop)", "iotdb-1");
    expect(rows.slice(1).map(([city, workshop]) => `${city} ${workshop}`)).toEqual([
      "null null",
      "Shanghai w1",
      "Beijing w2",
      "Shanghai w2",
      "Beijing w1",
    ]);
  });

  it.each([
    ["SELECT s1 FROM root.f.* GROUP BY TAGS(city)", "needs aggregates"],
    ["SELECT avg(s1) AS city FROM root.f.* GROUP BY TAGS(city)", "has a column for the key"],
    ["SELECT count(*) AS n FROM root.f.* GROUP BY TAGS(city)", "would name 4 columns"],
    ["SELECT avg(s1) FROM root.f.* GROUP BY TAGS(city, 'city')", "twice"],
    ["SELECT avg(s1) FROM root.f.* GROUP BY TAGS(city) ALIGN BY TAGS(city)", "remove GROUP BY TAGS"],
    ["SELECT max_by(d1.s1, d1.s1) FROM root.f GROUP BY TAGS(city)", "takes measurement names"],
  ])("refuses %s", async (sql, message) => {
    await expect(factory.table(sql)).rejects.toThrow(message);
  });
});

describe("a user who may read only single series", () => {
  it("cannot find any by alias, not even the readable ones", async () => {
    factory.visible = ["root.f.d1.heat", "root.f.d1.s2", "root.f.d2"];
    for (const name of ["heat", "speed"])
      await expect(factory.table(`SELECT ${name} FROM root.f.d1`)).rejects.toMatchObject({ code: "PATH_NOT_FOUND" });
    expect((await factory.table("SELECT heat FROM root.f.*"))[0]).toEqual(["root.f.d2.heat"]);
    expect(await factory.found("SHOW TIMESERIES root.**.heat")).toEqual(["d2.s2"]);
    expect(await factory.table("SELECT s2 FROM root.f.d1 WHERE heat > 0 ALIGN BY DEVICE")).toEqual([["Device", "s2"]]);
  });

  it("learns nothing about the tags and points of other series", async () => {
    factory.visible = ["root.f.d1.s2"];
    expect(await factory.found("SHOW TIMESERIES WHERE city CONTAINS ''")).toEqual(["d1.s2"]);
    expect(await factory.found("SHOW DEVICES WHERE time > 1")).toEqual([]);
    expect((await factory.rows("SHOW TIMESERIES WHERE workshop = w9")).result.notes?.map(noteText)).toEqual([
      "no series has a tag workshop",
    ]);
    expect(await factory.table("SELECT count(*) FROM root.f.* GROUP BY TAGS(city, workshop)")).toEqual([
      ["city", "workshop", "count(s2)"],
      ["Beijing", null, 1n],
    ]);
  });
});
