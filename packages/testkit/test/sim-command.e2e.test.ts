import { execFile } from "node:child_process";
import { join } from "node:path";
import { describe, expect, it } from "vitest";

const MAIN = join(import.meta.dirname, "../src/sim/main.ts");

interface Run {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

function sim(args: readonly string[], env: Readonly<Record<string, string>> = {}): Promise<Run> {
  return new Promise((resolve) => {
    const options = { env: { ...process.env, ...env } };
    execFile(process.execPath, [MAIN, ...args], options, (error, stdout, stderr) =>
      resolve({ code: error === null ? 0 : Number(error.code), stdout, stderr }),
    );
  });
}

describe("npm run sim", () => {
  it.each([
    ["--sede", "3"],
    ["--seeds", "abc"],
    ["--seeds", "0"],
    ["--seeds", "1.5"],
    ["--seeds"],
    ["--jobs", "0"],
    ["--first-seed", "-1"],
    ["--seed", "0"],
    ["--seed", "3", "--seed", "4"],
    ["--trace"],
    ["--mutation", "unknown"],
  ])("does not report a usage error as a failed seed: %s %s", async (...args) => {
    const { code, stdout, stderr } = await sim(args);
    expect({ code, stdout }).toEqual({ code: 2, stdout: "" });
    expect(stderr).not.toBe("");
  });

  it("prints the same bytes in every replay of a seed, with the hash of the trace at the end", async () => {
    const runs = await Promise.all([sim(["--seed", "3"]), sim(["--seed", "3"])]);
    expect(runs[0]).toMatchObject({ code: 0, stdout: expect.stringMatching(/ trace [0-9a-f]+\n$/) });
    expect(runs[1]).toEqual(runs[0]);
  });

  it("judges a replay like a run of many seeds: an unhandled error fails the seed", async () => {
    const planted = `void Promise.reject(new Error("left alone"))`;
    const hook = `--import=data:text/javascript,${encodeURIComponent(`process.on("message", () => ${planted})`)}`;
    const { code, stdout } = await sim(["--seed", "3", "--json"], { NODE_OPTIONS: hook });
    const failure = { seed: 3, invariant: "no unhandled error", message: expect.stringContaining("left alone") };
    expect(JSON.parse(stdout.trimEnd().split("\n").at(-1) ?? "")).toMatchObject({ seeds: 1, failures: [failure] });
    expect(code).toBe(1);
  });
});
