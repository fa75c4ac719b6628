import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const PRELOAD = new URL("preload.ts", import.meta.url).href;

/** Sets the wall clocks of the machines, and reads the heap sizes of the processes, through the files of `preload.ts`. */
export class Instruments {
  readonly #heaps: string;
  readonly #clocks: string;

  constructor(directory: string) {
    this.#heaps = join(directory, "heaps");
    this.#clocks = join(directory, "clocks");
    for (const folder of [this.#heaps, this.#clocks]) mkdirSync(folder);
  }

  /** The environment of a process. It has the right time unless it runs on a member's machine. */
  environmentOf(machine?: number, nodeOptions = ""): Record<string, string> {
    const environment = { NODE_OPTIONS: `${nodeOptions} --import=${PRELOAD}`, SOAK_HEAPS: this.#heaps };
    if (machine === undefined) return environment;
    if (!existsSync(this.#clockOf(machine))) this.setClock(machine, 0);
    return { ...environment, SOAK_CLOCK: this.#clockOf(machine) };
  }

  #clockOf(machine: number): string {
    return join(this.#clocks, String(machine));
  }

  setClock(machine: number, aheadMs: number): void {
    const file = this.#clockOf(machine);
    writeFileSync(`${file}.tmp`, String(aheadMs));
    renameSync(`${file}.tmp`, file);
  }

  /** The size after the last full collection, or undefined before the first. */
  heapBytesOf(pid: number): number | undefined {
    const file = join(this.#heaps, String(pid));
    return existsSync(file) ? Number(readFileSync(file, "utf8")) : undefined;
  }
}
