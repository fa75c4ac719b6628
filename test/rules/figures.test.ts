import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { publish, readCurrentFigures } from "../../bench/support/current-figures.ts";
import { compareReadme, fillReadme } from "../../scripts/readme-figures.ts";

const PAGE = readFileSync(join(import.meta.dirname, "../../docs/benchmarks.md"), "utf8");
const SECTIONS = PAGE.split(/^## /m);

it("the README has the current figures, as npm run generate writes them", () => {
  const { is, shouldBe } = compareReadme();
  expect(is).toBe(shouldBe);
});

describe("the table of current figures", () => {
  it("has what the sections say, where it does not come from npm run bench", () => {
    // These figures appear only in their sections, so changing one there must change the README.
    const edits: readonly (readonly [section: string, from: RegExp, to: string, expected: string])[] = [
      ["After kill -9", /(median stall, ms \| )\S+/, "111", "of a node: 111 ms"],
      ["After kill -9", /(p99 stall, ms \| )\S+/, "222", "p99: 222 ms"],
      ["After kill -9", /(Measured on version )\S+/, "7.7.7", "ms (version 7.7.7)"],
      ["Comparison with Apache", /(\| ingest, .* )\S+ \|$/m, "3.3 |", "3.3x the ingest rate"],
      ["Comparison with Apache", /(\| single rows\/s, 1 client .* )\S+ \|$/m, "0.11 |", "0.11x the rate of single"],
      ["Comparison with other", /(\| ingest, .*?\()[^)]+/, "44.44x", "44.4x InfluxDB"],
      ["Comparison with other", /(\| ingest, .*?\(.*?\()[^)]+/, "55.51x", "55.5x VictoriaMetrics"],
      ["Comparison with other", /(\| ingest, .*\()[^)]+/, "66.66x", "66.7x QuestDB"],
      ["Comparison with other", /(\| last1000, .*\()[^)]+/, "0.123x", "0.12x the speed of QuestDB"],
      ["Comparison with other", /(repeated on version )\S+/, "8.8.8", "QuestDB (version 8.8.8)"],
    ];
    const { is } = compareReadme();
    for (const [heading, from, to, expected] of edits) {
      const page = SECTIONS.map((text) =>
        text.startsWith(heading) ? text.replace(from, (_, before) => before + to) : text,
      ).join("## ");
      expect(fillReadme(is, page).replace(/\s+/g, " ")).toContain(expected);
    }
  });

  it("gets the range of the runs, with version and date, where npm run bench has measured", () => {
    const samples = new Map([
      ["ingest pointsPerSecond", [9_284_000, 12_345_678]],
      ["ingest fileBytesPerPoint", [1.236, 1.2361]],
      ["ingest coldRssMb 0", [191, 182]],
      ["ingest coldRssMb 1", [205, 190]],
      ["ingest rssMb 0", [680]],
      ["single rows clients256 perSecond", [11_870.4]],
      ["query queries avg1000 minMs", [6.512]],
      ["query queries avg1000 medianMs", [7.1, 11]],
      ["query queries avg1000 maxMs", [26.44]],
      ["query queries raw1k minMs", [1]],
    ]);
    const before = readCurrentFigures(PAGE);
    const after = readCurrentFigures(publish(PAGE, samples, { version: "9.9.9", date: "2031-01-02" }));
    expect(after.map(({ name }) => name)).toEqual(before.map(({ name }) => name));
    const isNew = ({ version }: { readonly version: string }) => version === "9.9.9";
    expect(after.filter(isNew).map(({ name, value, by, date }) => [name, value, by, date])).toEqual([
      ["ingest, M points/s", "9.28 to 12.3", "`bench:ingest`", "2031-01-02"],
      ["data files, bytes per point", "1.24", "`bench:ingest`", "2031-01-02"],
      ["node memory after 10.9 M points / at the end, MB", "182 to 205 / 680", "`bench:ingest`", "2031-01-02"],
      ["single rows/s, 256 clients", "11,870", "`bench -- rows`", "2031-01-02"],
      ["query avg1000, ms", "6.51 / 7.1 to 11 / 26.4", "`bench:query`", "2031-01-02"],
    ]);
    expect(after.filter((row) => !isNew(row))).toEqual(before.filter((_, i) => !isNew(after[i] ?? { version: "" })));
  });

  it("is refused without its marks or without a row that npm run bench writes", () => {
    const stamp = { version: "9.9.9", date: "2031-01-02" };
    expect(() => publish("# Benchmarks\n", new Map(), stamp)).toThrow(/needs '<!-- begin/);
    const short = PAGE.replace("| query raw1k, ms |", "| raw1k |");
    expect(() => publish(short, new Map(), stamp)).toThrow("needs rows for: query raw1k, ms");
  });
});
