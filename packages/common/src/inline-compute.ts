import { assert } from "./errors.ts";
import type { Compute, ComputeTask, SharedFile, TaskOptions, TaskPorts } from "./ports/index.ts";

type TaskFunction<In, Out> = (input: In, ports: TaskPorts, files: readonly SharedFile[]) => Out | Promise<Out>;

/** Loads the function that a task names. Throws INTERNAL if its module has no such export. */
export async function loadTask<In, Out>(task: ComputeTask<In, Out>): Promise<TaskFunction<In, Out>> {
  const module: Record<string, unknown> = await import(task.module);
  const run = module[task.name];
  assert(typeof run === "function", `${task.module} exports a function ${task.name}`);
  return run as TaskFunction<In, Out>;
}

/** The buffers of a task's output that are moved to its caller. */
export function transferOf(output: unknown): ArrayBuffer[] {
  return Array.from((output as { readonly transfer?: readonly ArrayBuffer[] } | undefined)?.transfer ?? []);
}

const loaded = new Map<string, TaskFunction<unknown, unknown>>();

/**
 * Runs tasks on the calling thread, for the simulator, tests and small tools. Input and output are cloned as for a
 * worker thread, so a task that relies on sharing its input fails here too. The first run of a task loads its module.
 */
export function createInlineCompute(ports: TaskPorts): Compute {
  return {
    async run<In, Out>(
      task: ComputeTask<In, Out>,
      input: In,
      { transfer = [], files = [], signal }: TaskOptions = {},
    ): Promise<Out> {
      signal?.throwIfAborted();
      const own = structuredClone(input, { transfer: [...transfer] });
      const key = `${task.module}#${task.name}`;
      let run = loaded.get(key);
      if (run === undefined) {
        run = await loadTask({ module: task.module, name: task.name });
        loaded.set(key, run);
      }
      const output = (await run(own, ports, files)) as Out;
      return structuredClone(output, { transfer: transferOf(output) });
    },
    async close() {},
  };
}
