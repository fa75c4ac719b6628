/**
 * Measures single-row writes of ten values on three otherwise idle nodes. Each client writes to its own device and has
 * one write in flight.
 */
import { printTable } from "../support/figures.ts";
import { measurePuts } from "../support/puts.ts";
import { RowClients } from "../support/row-clients.ts";
import { benchArguments, openTarget, type Target } from "../support/target.ts";

const CLIENTS = [1, 16, 256] as const;
const WARM_UP_MS = 10_000;

const args = benchArguments();

async function measure(target: Target, outstanding: number) {
  const clients = await RowClients.open(target, outstanding);
  const measureMs = Number(args.seconds) * 1000;
  const { serverCpuMicros, ...result } = await measurePuts(clients, { outstanding, warmUpMs: WARM_UP_MS, measureMs });
  await clients.close();
  return { ...result, nodeCpuMicros: Math.round(serverCpuMicros) };
}

const target = await openTarget(args);
try {
  const figures: Record<string, Awaited<ReturnType<typeof measure>>> = {};
  for (const clients of CLIENTS) figures[`clients${clients}`] = await measure(target, clients);
  printTable(
    Object.entries(figures).map(([name, { perSecond, p50Ms, p99Ms, maxMs, nodeCpuMicros, clientCpuMicros }]) => [
      name,
      `${perSecond} rows/s, p50 ${p50Ms}, p99 ${p99Ms}, max ${maxMs} ms; CPU per row: nodes ${nodeCpuMicros}, client ${clientCpuMicros} µs`,
    ]),
  );
  if (args.json) console.log(JSON.stringify({ ...target.header, ...figures }));
} finally {
  await target.end();
}
