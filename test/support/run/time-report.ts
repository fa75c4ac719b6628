import { mkdirSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import type { Reporter, TestModule } from "vitest/node";
import { PROJECT } from "../scripts.ts";

/** Has the times of all files of the last run, the largest setup first. */
const TIMES_FILE = `${PROJECT}/.tsbuild/test-times.json`;
const SLOWEST_FILES = 10;
/** Files that take this long are listed in addition to the slowest ten. */
const SLOW_MS = 10_000;

interface Span {
  readonly fromMs: number;
  toMs: number;
}

export interface TimedTestMeta {
  /** How long the test itself waited for nodes to start. */
  setupMs?: number;
}

interface TimedTest extends TimedTestMeta {
  readonly startTime: number;
  readonly duration: number;
}

interface FileTimes {
  readonly path: string;
  /** Imports, `beforeAll` and `afterAll`, and the starts of nodes inside tests. */
  readonly setupMs: number;
  readonly assertionsMs: number;
}

const totalMs = ({ setupMs, assertionsMs }: FileTimes): number => setupMs + assertionsMs;

/** Returns the time in which at least one of the tests ran, without their setup. Tests may be concurrent. */
export function assertionTimeMs(tests: readonly TimedTest[]): number {
  let ms = 0;
  let endMs = 0;
  for (const { startTime, duration, setupMs = 0 } of tests.toSorted((a, b) => a.startTime - b.startTime)) {
    const fromMs = Math.max(endMs, startTime);
    endMs = Math.max(endMs, startTime + duration);
    ms += endMs - fromMs - setupMs;
  }
  return Math.max(0, Math.round(ms));
}

function timesOf(module: TestModule): FileTimes {
  const tests = Array.from(module.children.allTests()).flatMap((test) => {
    const diagnostic = test.diagnostic();
    return diagnostic === undefined ? [] : [{ ...diagnostic, ...(test.meta() as TimedTestMeta) }];
  });
  const { collectDuration, duration } = module.diagnostic();
  const assertionsMs = assertionTimeMs(tests);
  const setupMs = Math.max(0, Math.round(collectDuration + duration) - assertionsMs);
  return { path: module.relativeModuleId, setupMs, assertionsMs };
}

const seconds = (ms: number): string => `${(ms / 1000).toFixed(1).padStart(8)} s`;

/** Formats the slowest files, one per line, with their share of the total time. */
export function slowestFiles(files: readonly FileTimes[]): string {
  const allMs = files.reduce((sum, file) => sum + totalMs(file), 0);
  const lines = files
    .toSorted((a, b) => totalMs(b) - totalMs(a))
    .filter((file, rank) => rank < SLOWEST_FILES || totalMs(file) >= SLOW_MS)
    .map((file) => {
      const share = ((100 * totalMs(file)) / allMs).toFixed(1).padStart(5);
      return `${seconds(totalMs(file))} ${share} %${seconds(file.setupMs)}${seconds(file.assertionsMs)}  ${file.path}`;
    });
  return ["The slowest files (total, share of all files, setup, assertions):", ...lines].join("\n");
}

/** Prints the slowest files and the time of each stage after a run, so that a slowdown is noticed. */
export default class TimeReport implements Reporter {
  readonly #stages = new Map<string, Span>();

  onTestModuleQueued({ project }: TestModule): void {
    const now = performance.now();
    if (!this.#stages.has(project.name)) this.#stages.set(project.name, { fromMs: now, toMs: now });
  }

  onTestModuleEnd({ project }: TestModule): void {
    const stage = this.#stages.get(project.name);
    if (stage !== undefined) stage.toMs = performance.now();
  }

  onTestRunEnd(modules: readonly TestModule[]): void {
    const files = modules.map(timesOf).sort((a, b) => b.setupMs - a.setupMs);
    mkdirSync(dirname(TIMES_FILE), { recursive: true });
    writeFileSync(TIMES_FILE, `${JSON.stringify(files, null, 2)}\n`);
    if (modules.length <= 1) return;
    const stages = Array.from(this.#stages, ([name, { fromMs, toMs }]) => `${seconds(toMs - fromMs)}  ${name}`);
    process.stdout.write(`${[slowestFiles(files), "Stages:", ...stages].join("\n")}\n`);
  }
}
