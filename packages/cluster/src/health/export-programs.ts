import type { Clock } from "@ringtide/common";
import type { ToolProgress } from "@ringtide/proto";
import type { ExportProgramsStatus } from "../base/status.ts";

/** More than any deployment runs. Each start of a SyncTool counts as a new one. */
const MAX_TOOLS = 8;
/** A SyncTool's report on its tasks is stale after this time. */
const TASKS_KEPT_MS = 60_000;

/** Tracks the collector and the SyncTools that have called this node. Their liveness is kept only in memory. */
export class ExportPrograms {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #tools = new Map<number, { tool: ToolProgress; tokenDigest: string; heardMs: number }>();
  #collector: { readonly endpoint: string; readonly heardMs: number } | undefined;

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
  }

  heardCollector(endpoint: string): void {
    this.#collector = { endpoint, heardMs: this.#clock.monotonicMs() };
  }

  heardTool(tool: ToolProgress, tokenDigest: string): void {
    this.#tools.delete(tool.id);
    this.#tools.set(tool.id, { tool, tokenDigest, heardMs: this.#clock.monotonicMs() });
    const [oldest] = this.#tools.keys();
    if (this.#tools.size > MAX_TOOLS && oldest !== undefined) this.#tools.delete(oldest);
  }

  /** The status of the collector and the SyncTools. Undefined until one of them has called this node. */
  get status(): ExportProgramsStatus | undefined {
    if (this.#collector === undefined && this.#tools.size === 0) return undefined;
    const nowMs = this.#clock.monotonicMs();
    const tools = Array.from(this.#tools.values(), ({ tool, tokenDigest, heardMs }) => {
      const silentMs = nowMs - heardMs;
      return { ...tool, ...(silentMs > TASKS_KEPT_MS && { tasks: [] }), tokenDigest, silentMs };
    });
    const { endpoint, heardMs = 0 } = this.#collector ?? {};
    return { tools, ...(endpoint !== undefined && { collector: { endpoint, silentMs: nowMs - heardMs } }) };
  }
}
