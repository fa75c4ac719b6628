import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";

/**
 * A memory cgroup below that of this process, so the limits of the parent still apply. It needs cgroup v1 and the right
 * to create a group. With v2, a group that has processes cannot give its children a memory limit.
 */
export class MemoryLimit {
  readonly #directory: string;

  constructor(limitBytes: number) {
    const own = /^\d+:memory:(.*)$/m.exec(readFileSync("/proc/self/cgroup", "utf8"))?.[1];
    if (own === undefined) throw new Error("--memory-limit needs the memory controller of cgroup v1");
    this.#directory = join("/sys/fs/cgroup/memory", own, `ringtide-bench-${process.pid}`);
    mkdirSync(this.#directory);
    try {
      writeFileSync(join(this.#directory, "memory.limit_in_bytes"), String(limitBytes));
      const withSwap = join(this.#directory, "memory.memsw.limit_in_bytes");
      if (existsSync(withSwap)) writeFileSync(withSwap, String(limitBytes));
    } catch (error) {
      rmdirSync(this.#directory);
      throw error;
    }
  }

  /** The words before a command that make it start inside the group, where it can read its limit. */
  get wrapper(): readonly string[] {
    return ["sh", "-c", 'echo $$ > "$0" && exec "$@"', join(this.#directory, "cgroup.procs")];
  }

  /** The number of processes that the kernel has killed for exceeding the limit. */
  get kills(): number {
    return Number(/^oom_kill (\d+)$/m.exec(readFileSync(join(this.#directory, "memory.oom_control"), "utf8"))?.[1]);
  }

  /** The group's processes must have exited. Their threads stay in the group a moment longer. */
  async remove(): Promise<void> {
    for (let wait = 0; wait < 50 && readFileSync(join(this.#directory, "tasks"), "utf8") !== ""; wait++)
      await setTimeout(100);
    rmdirSync(this.#directory);
  }
}
