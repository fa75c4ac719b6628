import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { MUTATIONS } from "../src/mutations/catalogue.ts";
import type { Mutation } from "../src/mutations/mutation.ts";
import { Results } from "../src/mutations/results.ts";
import { outcomeOf, passes, runSimulator } from "../src/mutations/run-simulator.ts";
import { type Row, renderPage, renderTable, seedsInTable } from "../src/mutations/table.ts";
import { HANG_LIMIT_MS } from "../src/testing/index.ts";

const PAGE = join(import.meta.dirname, "../src/mutations/README.md");

const MUTATION: Mutation = {
  name: "disk-forgets",
  file: "packages/raft/src/state.ts",
  pattern: "a",
  replacement: "b",
  what: "the disk a|b forgets",
};
const CAUGHT = {
  seeds: 17,
  virtualHours: 1,
  events: 9,
  failures: [{ seed: 16, invariant: "linearizable", message: "…" }],
};
const PASSED = { seeds: 200, virtualHours: 6, events: 99, failures: [] };

describe("a run of the simulator", () => {
  it.each([
    [1, `trace\n${JSON.stringify(CAUGHT)}\n`, { kind: "caught", seed: 16, invariant: "linearizable", seeds: 17 }],
    [0, `${JSON.stringify(PASSED)}\n`, { kind: "not caught", seeds: 200 }],
    [0, `${JSON.stringify(CAUGHT)}\n`, { kind: "broken" }],
    [1, `${JSON.stringify(PASSED)}\n`, { kind: "broken" }],
    [1, '{"seeds":1,"failures":[{}]}\n', { kind: "broken" }],
    [1, "Error: no such file\n", { kind: "broken", reason: expect.stringContaining("the last words") }],
  ])("that ends with %i and %j", (code, stdout, expected) => {
    expect(outcomeOf(code, stdout, "first\nthe last words\n")).toMatchObject(expected);
  });

  it("gets the mutation and the number of seeds", async () => {
    const echo = `console.log(JSON.stringify({ seeds: 3, failures: [{ seed: 2, invariant: process.argv.slice(1).join(" ") }] })); process.exit(1);`;
    const run = { command: [process.execPath, "-e", echo, "--"], seeds: 5, timeoutMs: HANG_LIMIT_MS };
    const invariant = "--mutation disk-forgets --seeds 5 --jobs 1 --json";
    expect(await runSimulator(MUTATION, run)).toEqual({ kind: "caught", seed: 2, invariant, seeds: 3 });
  });

  it.each([
    [7, 7],
    [8, 2],
  ])("tries the likely seed %i first, and ends with seed %i", async (likelySeed, seed) => {
    const sevenOrTwo = `
      const flags = process.argv.join(" ");
      const seed = flags.includes("--seed 7 ") ? 7 : flags.includes("--seeds 5 ") ? 2 : undefined;
      console.log(JSON.stringify({ seeds: 1, failures: seed ? [{ seed, invariant: "x" }] : [] }));
      process.exit(seed ? 1 : 0);`;
    const run = { command: [process.execPath, "-e", sevenOrTwo, "--"], seeds: 5, timeoutMs: HANG_LIMIT_MS, likelySeed };
    expect(await runSimulator(MUTATION, run)).toMatchObject({ kind: "caught", seed });
  });

  it("is ended when it hangs, and then says nothing about the mutation", async () => {
    const run = { command: [process.execPath, "-e", "setInterval(() => 0, 1000)", "--"], seeds: 5, timeoutMs: 100 };
    expect(await runSimulator(MUTATION, run)).toMatchObject({
      kind: "broken",
      reason: expect.stringContaining("SIGTERM"),
    });
  });
});

describe("a seed without an injected bug", () => {
  it.each([
    [3, true],
    [4, false],
  ])("%i passes: %s", async (seed, expected) => {
    const three = "process.exit(process.argv.slice(1).join(' ') === '--seed 3' ? 0 : 1)";
    expect(await passes([process.execPath, "-e", three, "--"], seed)).toBe(expected);
  });
});

describe("results in a file", () => {
  it("are used by the next run, except for runs that went wrong", () => {
    const directory = mkdtempSync(join(tmpdir(), "ringtide-results-"));
    try {
      const path = join(directory, "results");
      const other = { ...MUTATION, name: "other" };
      const results = new Results(path);
      expect(results.of(MUTATION)).toBeUndefined();
      const finding = { outcome: { kind: "not caught", seeds: 200 }, commit: "1a2b3c4", isFair: true } as const;
      results.keep(MUTATION, finding);
      results.keep(other, { ...finding, outcome: { kind: "broken", reason: "no room" } });
      const later = new Results(path);
      expect(later.of(MUTATION)).toEqual(finding);
      expect(later.of(other)).toBeUndefined();
      expect(new Results(undefined).of(MUTATION)).toBeUndefined();
    } finally {
      rmSync(directory, { recursive: true });
    }
  });
});

describe("the table", () => {
  it("shows what caught each bug, and highlights bugs that nothing caught", () => {
    const caught = { kind: "caught", seed: 16, invariant: "linearizable", seeds: 17 } as const;
    const rows: readonly Row[] = [
      { mutation: MUTATION, commit: "1a2b3c4", isFair: true, outcome: caught },
      { mutation: MUTATION, commit: "5d6e7f8", isFair: true, outcome: { kind: "not caught", seeds: 200 } },
    ];
    const table = renderTable(rows);
    expect(table).toMatch(/^1 of 2 injected bugs were caught\. Without them, all/);
    expect(renderTable(rows.map((row) => ({ ...row, isFair: false })))).toContain("fail without them too");
    expect(table).toContain("| `disk-forgets` | the disk a\\|b forgets | 16 | linearizable | `1a2b3c4` |");
    expect(table).toContain("| **none of 200** | | `5d6e7f8` |");
    expect(seedsInTable(table)).toEqual(new Map([["disk-forgets", 16]]));
  });

  it("is the page that the package has", () => {
    const names = Array.from(readFileSync(PAGE, "utf8").matchAll(/^\| `([^`]+)`/gm), ([, name]) => name);
    expect(names.sort()).toEqual(MUTATIONS.map(({ name }) => name).sort());
    expect(readFileSync(PAGE, "utf8").startsWith(renderPage([]).split("0 of 0")[0] ?? "-")).toBe(true);
  });
});
