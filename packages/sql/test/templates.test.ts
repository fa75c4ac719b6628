import { describe, expect, it } from "vitest";
import { parse, type TemplateColumn } from "../src/index.ts";

const tree = (sql: string) => parse(sql, { precision: "ms", zone: "UTC" });
const A = { measurement: "a", type: "INT32", encoding: undefined, compression: undefined };

describe("statements about templates", () => {
  it.each([
    [
      "CREATE SCHEMA TEMPLATE t1 ALIGNED (a INT32, b FLOAT encoding=Gorilla, compression=SNAPPY, from TEXT)",
      {
        ...{ kind: "createTemplate", template: "t1", isAligned: true },
        series: [
          A,
          { measurement: "b", type: "FLOAT", encoding: "GORILLA", compression: "SNAPPY" },
          { ...A, measurement: "from", type: "TEXT" },
        ],
      },
    ],
    ["create device template `a b`", { kind: "createTemplate", template: "a b", isAligned: false, series: [] }],
    [
      "CREATE TEMPLATE template(a WITH DATATYPE=INT32)",
      { kind: "createTemplate", template: "template", isAligned: false, series: [A] },
    ],
    ["ALTER DEVICE TEMPLATE t ADD (a INT32)", { kind: "alterTemplate", template: "t", added: [A] }],
    ["SET TEMPLATE t TO root.a.b", { kind: "setTemplate", template: "t", path: "root.a.b" }],
    ["UNSET SCHEMA TEMPLATE t FROM root.a", { kind: "unsetTemplate", template: "t", path: "root.a" }],
    ["DROP DEVICE TEMPLATE t", { kind: "dropTemplate", template: "t" }],
    ["CREATE TIMESERIES OF SCHEMA TEMPLATE ON root.a.d", { kind: "activateTemplate", devices: ["root.a.d"] }],
    ["CREATE TIMESERIES USING DEVICE TEMPLATE ON root.a", { kind: "activateTemplate", devices: ["root.a"] }],
    [
      "DEACTIVATE SCHEMA TEMPLATE t FROM root.a.*, root.b",
      { kind: "deactivateTemplate", template: "t", devices: ["root.a.*", "root.b"] },
    ],
    [
      "DELETE TIMESERIES OF DEVICE TEMPLATE FROM root.**",
      { kind: "deactivateTemplate", template: undefined, devices: ["root.**"] },
    ],
    ["DROP TIMESERIES OF TEMPLATE t FROM root.a", { kind: "deactivateTemplate", template: "t", devices: ["root.a"] }],
    ["SHOW DEVICE TEMPLATES", { kind: "showTemplates" }],
    ["SHOW NODES IN SCHEMA TEMPLATE t", { kind: "showTemplateSeries", template: "t" }],
    ["SHOW PATHS SET DEVICE TEMPLATE t", { kind: "showTemplatePaths", template: "t" }],
    ["SHOW PATHS USING TEMPLATE t", { kind: "showTemplateDevices", template: "t", devices: undefined }],
    [
      "SHOW PATHS root.a.* USING DEVICE TEMPLATE t",
      { kind: "showTemplateDevices", template: "t", devices: "root.a.*" },
    ],
  ])("%s", (sql, expected) => {
    expect(tree(sql)).toEqual(expected);
  });

  it("may have nested series, of which those in parentheses are aligned", () => {
    const columns = "a INT32, x.y.z TEXT, GPS (lat FLOAT, lon FLOAT), imu.gyro ALIGNED (x DOUBLE)";
    expect(() => tree(`CREATE TEMPLATE t (${columns})`)).not.toThrow();
    const { series } = tree(`CREATE TEMPLATE t (${columns})`) as { series: readonly TemplateColumn[] };
    expect(series.map(({ measurement, type, isAligned }) => [measurement, type, isAligned])).toEqual([
      ["a", "INT32", undefined],
      ["x.y.z", "TEXT", undefined],
      ["GPS.lat", "FLOAT", true],
      ["GPS.lon", "FLOAT", true],
      ["imu.gyro.x", "DOUBLE", true],
    ]);
  });

  it.each([
    ["CREATE TEMPLATE t (GPS.* FLOAT)", "'root.GPS.*' is not a valid path"],
    ["CREATE TEMPLATE t (GPS..lat FLOAT)", "is not a valid path"],
    ["CREATE TEMPLATE t (GPS (lat FLOAT TAGS(k=v)))", "series in a template cannot have tags"],
    ["CREATE TEMPLATE t (a (other) FLOAT)", "series in a template cannot have alias"],
    ["CREATE TEMPLATE t (a FLOAT TAGS(k=v))", "series in a template cannot have tags"],
    ["CREATE TEMPLATE t (a)", "the data type is missing"],
    ["CREATE TEMPLATE a.b (a FLOAT)", "'a.b' is not a valid template name"],
    ["SET TEMPLATE t TO root.*", "'root.*' is not a valid path"],
    ["SET TEMPLATE t TO root", "'root' alone is not a path for a template"],
  ])("%s is refused", (sql, message) => {
    expect(() => tree(sql)).toThrow(message);
  });

  it("allow their keywords as series names", () => {
    expect(tree("SELECT template, using, deactivate FROM root.template.using")).toMatchObject({ kind: "select" });
  });
});
