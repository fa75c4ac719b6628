import { describe, expect, it } from "vitest";
import type { Printer } from "../src/printer.ts";
import { tablePrinter } from "../src/table.ts";

function printed(header: readonly string[], rows: readonly (readonly (string | number | null)[])[], width = 0): string {
  let text = "";
  const printer: Printer = tablePrinter(header, width, (piece) => {
    text += piece;
  });
  for (const row of rows) printer.row(row);
  printer.end();
  return text;
}

it("has columns as wide as their widest text on a terminal", () => {
  const rows = [
    ["1", null],
    ["温度 ok", "é👍"],
  ];
  expect(printed(["Time", "x"], rows)).toBe(`\
┌─────────┬──────┐
│ Time    │ x    │
├─────────┼──────┤
│ 1       │ null │
│ 温度 ok │ é👍  │
└─────────┴──────┘
`);
  expect(printed(["Time", "x"], [])).toBe("┌──────┬───┐\n│ Time │ x │\n└──────┴───┘\n");
});

it("is a table as long as it fits the terminal", () => {
  expect(printed(["a"], [["12345"]], 9)).toContain("│ 12345 │\n");
  expect(printed(["a"], [["12345"]], 8)).toBe("-- row 1\na  12345\n");
});

describe("for a terminal", () => {
  const DEVICE = "root.plant.hall_1.pump";

  it("shows the path that all columns share once, above them", () => {
    expect(printed(["Time", `${DEVICE}.flow`, `avg(${DEVICE}.oil.level)`], [["1", 2, 3]], 80)).toBe(`\
${DEVICE}
┌──────┬──────┬────────────────┐
│ Time │ flow │ avg(oil.level) │
├──────┼──────┼────────────────┤
│ 1    │ 2    │ 3              │
└──────┴──────┴────────────────┘
`);
  });

  it.each([
    [["Time", "root.a.x", "root.b.x"], "only root is shared"],
    [["Time", "root.a.x", "other"], "an alias does not lie below the path"],
    [["timeseries", "storage group"], "these are no series"],
    [["root.a", "root..a"], "an alias may look like a path"],
  ])("keeps %j: %s", (names) => {
    expect(printed(names, [names.map(() => 1)], 200)).toContain(`│ ${names.join(" │ ")} │`);
  });

  it("first wraps long names, and only then gives up the table", () => {
    const header = ["Time", `${DEVICE}.inlet_pressure_bar`, `${DEVICE}.on`];
    const table = `\
${DEVICE}
┌──────┬───────────┬─────┐
│ Time │ inlet_    │ on  │
│      │ pressure_ │     │
│      │ bar       │     │
├──────┼───────────┼─────┤
│ 1    │ 2.5       │ yes │
└──────┴───────────┴─────┘
`;
    const rows = [["1", 2.5, "yes"]];
    expect(printed(header, rows, 26)).toBe(table);
    expect(printed(header, rows, 25)).toBe(
      `${DEVICE}\n-- row 1  1\ninlet_pressure_bar  2.5\non                  yes\n`,
    );
  });

  it("uses as few lines as possible for rows that do not fit, and then keeps this form", () => {
    const header = ["Time", ...["a", "b", "long_name", "c", "d"].map((name) => `root.x.y.${name}`)];
    const rows = Array.from({ length: 1000 }, (_, row) => [`${row}`.padStart(20, "0"), "1", "22", "333", "4", "5"]);
    const text = printed(header, [...rows, ["1", "2", "3", "4", "5", "6"]], 40);
    expect(text.split("\n").slice(0, 5)).toEqual([
      "root.x.y",
      "-- row 1  00000000000000000000",
      "a  1    long_name  333   d  5",
      "b  22   c          4",
      "-- row 2  00000000000000000001",
    ]);
    expect(text).not.toContain("┌");
  });
});

it("begins a new table after 1,000 rows, or earlier when texts are long", () => {
  const tables = (text: string) => text.split("┌").length - 1;
  expect(tables(printed(["a"], new Array(2001).fill(["1"])))).toBe(3);
  expect(tables(printed(["a"], new Array(20).fill(["x".repeat(1024 * 1024)])))).toBe(2);
});
