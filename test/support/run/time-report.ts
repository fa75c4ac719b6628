import type { Reporter, TestModule } from "vitest/node";

const SLOWEST_FILES = 10;
/** Files that take this long are listed in addition to the slowest ten. */
const SLOW_MS = 10_000;

interface Span {
  readonly fromMs: number;
  toMs: number;
}

const seconds = (ms: number): string => `${(ms / 1000).toFixed(1).padStart(8)} s`;

/** Formats the slowest files, one per line, with their share of the total time. */
export function slowestFiles(files: readonly { readonly path: string; readonly ms: number }[]): string {
  const allMs = files.reduce((sum, { ms }) => sum + ms, 0);
  const lines = files
    .toSorted((a, b) => b.ms - a.ms)
    .filter(({ ms }, rank) => rank < SLOWEST_FILES || ms >= SLOW_MS)
    .map(({ path, ms }) => `${seconds(ms)} ${((100 * ms) / allMs).toFixed(1).padStart(5)} %  ${path}`);
  return ["The slowest files, and their share of the time of all:", ...lines].join("\n");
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
    if (modules.length <= 1) return;
    const files = modules.map((module) => {
      const { collectDuration, duration } = module.diagnostic();
      return { path: module.relativeModuleId, ms: collectDuration + duration };
    });
    const stages = Array.from(this.#stages, ([name, { fromMs, toMs }]) => `${seconds(toMs - fromMs)}  ${name}`);
    process.stdout.write(`${[slowestFiles(files), "Stages:", ...stages].join("\n")}\n`);
  }
}
