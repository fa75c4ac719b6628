import {
  assert,
  type Compute,
  type ComputeTask,
  RingtideError,
  type TaskOptions,
  type TaskPorts,
} from "@ringtide/common";
import type { Owner } from "./owner.ts";

/** Time that a task takes on a worker thread, in ms. */
const TASK_MS = 0.5;

/** The exports of a module with tasks, by name. */
export type TaskModule = Readonly<Record<string, unknown>>;

/**
 * Runs tasks on the same thread as everything else, each after its simulated time. The caller must have loaded the
 * modules with the tasks: loading takes real time, which a simulated run does not have.
 */
export function simCompute(owner: Owner, ports: TaskPorts, modules: ReadonlyMap<string, TaskModule>): Compute {
  return {
    async run<In, Out>(
      task: ComputeTask<In, Out>,
      input: In,
      { transfer = [], files = [], signal }: TaskOptions = {},
    ): Promise<Out> {
      signal?.throwIfAborted();
      const own = structuredClone(input, { transfer: [...transfer] });
      await new Promise<void>((resolve) => owner.after(TASK_MS, "compute", resolve));
      const found = modules.get(task.module);
      assert(found !== undefined, `the module ${task.module} is handed to the simulated Compute`);
      const run = found[task.name];
      assert(typeof run === "function", `${task.module} exports a function ${task.name}`);
      try {
        return structuredClone((await run(own, ports, files)) as Out);
      } catch (error) {
        if (error instanceof RingtideError)
          throw new RingtideError(error.code, error.message, { details: error.details });
        throw error;
      }
    },
    async close() {},
  };
}
