import { describe, expect, it } from "vitest";
import { errorOf, tree } from "./helpers.ts";

/** Nodes of paths that look like numbers, durations or dates. */
const NAMES = ["5", "12e4", "12E4", "5m", "1d2h", "1-phase", "24/7-x", "0-10v", "3mo-old", "2020-01-01"];
/** In WHERE, a name of digits only is a number, and a date is a time. */
const IN_WHERE = NAMES.filter((name) => /[a-z]/i.test(name));

describe("a series whose name looks like a number", () => {
  it.each(NAMES)("%s is taken by INSERT and SELECT", (name) => {
    expect(tree(`INSERT INTO root.h.d(time, ${name}) VALUES (1, 2.5)`)).toMatchObject({ measurements: [name] });
    expect(tree(`INSERT INTO root.h.d(${name},time) VALUES (2.5, 1)`)).toMatchObject({ measurements: [name] });
    for (const path of [name, `d.${name}`, `${name}.d`]) {
      expect(tree(`SELECT ${path}, count FROM root.h`)).toMatchObject({
        items: [{ expression: path }, { expression: "count" }],
      });
      expect(tree(`SELECT count(${path}) FROM root.h`)).toMatchObject({ items: [{ expression: ["count", path] }] });
    }
    expect(tree(`SELECT * FROM root.h.${name}`)).toMatchObject({ from: [`root.h.${name}`] });
  });

  it.each(IN_WHERE)("%s is taken by WHERE, on both sides", (series) => {
    const [five, six] = [5n, 6n].map((value) => ({ kind: "integer", value }));
    expect(tree(`SELECT a FROM root.h WHERE ${series} > 5`)).toMatchObject({ where: [">", series, five] });
    expect(tree(`SELECT a FROM root.h WHERE 5 < ${series}`)).toMatchObject({ where: [">", series, five] });
    expect(tree(`SELECT a FROM root.h WHERE ${series} IN (5)`)).toMatchObject({ where: ["in", series, five] });
    expect(tree(`SELECT a FROM root.h WHERE ${series} NOT BETWEEN 5 AND 6 AND time > 3`)).toMatchObject({
      where: [
        "and",
        ["not", ["and", [">=", series, five], ["<=", series, six]]],
        [">", { kind: "time" }, { value: 3n }],
      ],
    });
  });

  it("is read as something else where only that makes sense", () => {
    const where = (condition: string) => tree(`SELECT a FROM root.h WHERE ${condition}`)["where"];
    expect(where("v > 12e4")).toEqual([">", "v", { kind: "decimal", value: 120_000 }]);
    expect(where('12e4 < "a.b"')).toMatchObject([">", '"a.b"', { value: 120_000 }]);
    expect(where("12e4 > 11e4")).toMatchObject([">", "12e4", { value: 110_000 }]);
    expect(where("time > now() - 5m-3s")).toEqual([">", { kind: "time" }, { kind: "now", offset: -303_000n }]);
    expect(where("time > 1970-01-01 00:05-3s")).toMatchObject([">", { kind: "time" }, { value: 297_000n }]);
    expect(where("a>5&b<3")).toMatchObject(["and", [">", "a", { value: 5n }], ["<", "b", { value: 3n }]]);
  });

  it("is a number when it has digits only: 1 = 1 never means a series", () => {
    for (const condition of ["1 = 1", "5 > 2.5", "5 IN (5)", "1.5 BETWEEN 1 AND 2"]) {
      const { code, message } = errorOf(() => tree(`SELECT a FROM root.h WHERE ${condition}`));
      expect(code).toBe("SQL_SEMANTIC");
      expect(message).toContain(
        "needs time or a series on one side; use the full path for a series whose name is a number",
      );
    }
    expect(tree("SELECT a FROM root.h.d WHERE root.h.d.1 = 1")).toMatchObject({
      where: ["=", "root.h.d.1", { value: 1n }],
    });
  });

  it("cannot be used as a time", () => {
    const { code, message } = errorOf(() => tree("SELECT a FROM root.h WHERE time > 5m"));
    expect(code).toBe("SQL_SEMANTIC");
    expect(message).toContain("a time must be an integer, a date, or now()");
  });
});
