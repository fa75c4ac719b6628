import type { Walks } from "../load.ts";
import { passOf, SERIES_NAMES, type TabletPlan, WORKLOAD } from "../workload.ts";
import type { TimeRange } from "./peer.ts";

/** One pass of the workload in InfluxDB line protocol, which all peers accept. */
export interface LinePass {
  readonly range: TimeRange;
  readonly points: number;
  /** The requests of each connection. */
  readonly requests: readonly (readonly Buffer[])[];
}

export interface LineOptions {
  readonly measurement: "query" | "ingest";
  /** Offsets the timestamps by this many pass lengths. */
  readonly pass: number;
  /** The fraction of the pass to include, counted from its start. */
  readonly share: number;
  readonly tabletsPerRequest: number;
}

const PASS_MS = WORKLOAD.tabletsOfDevice0 * WORKLOAD.rows * WORKLOAD.stepMs;

export function linesOfPass(walks: Walks, { measurement, pass, share, tabletsPerRequest }: LineOptions): LinePass {
  const fromMs = WORKLOAD.startMs + pass * PASS_MS;
  let tablets = 0;
  const requests = Array.from({ length: WORKLOAD.connections }, (_, connection) => {
    const all = passOf(connection, WORKLOAD.connections);
    const plans = all.slice(0, Math.ceil(all.length * share));
    tablets += plans.length;
    return Array.from({ length: Math.ceil(plans.length / tabletsPerRequest) }, (_, i) => {
      const part = plans.slice(i * tabletsPerRequest, (i + 1) * tabletsPerRequest);
      return Buffer.from(part.map((plan) => linesOfTablet(walks, measurement, fromMs, plan)).join(""));
    });
  });
  const points = tablets * WORKLOAD.rows * WORKLOAD.series;
  return { range: { fromMs, toMs: fromMs + PASS_MS }, points, requests };
}

function linesOfTablet(walks: Walks, measurement: string, fromMs: number, { device, position }: TabletPlan): string {
  const series = walks.byDevice[device] ?? [];
  const head = `${measurement},sg=sg${device % WORKLOAD.storageGroups},device=d${device} `;
  const first = position * WORKLOAD.rows;
  let text = "";
  for (let row = first; row < first + WORKLOAD.rows; row++) {
    const fields = SERIES_NAMES.map((name, i) => `${name}=${series[i]?.[row]}`);
    text += `${head}${fields.join()} ${fromMs + row * WORKLOAD.stepMs}\n`;
  }
  return text;
}
