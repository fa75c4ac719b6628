import type { EtcdCluster } from "../etcd/cluster.ts";
import { checkPuts, makeValue, measurePuts, type PutSample, type PutTarget } from "../puts.ts";
import { RowClients } from "../row-clients.ts";
import type { Target } from "../target.ts";
import { type Pair, runBoth } from "../turns.ts";
import type { Figure } from "./figures.ts";

const CLIENTS = [1, 16, 256] as const;
const WARM_UP_MS = 1000;

/** Compares rows of ten values with 256-byte puts to etcd. Each client has one write in flight. */
export async function comparePuts(
  target: Target,
  etcd: EtcdCluster,
  { turns, measureMs }: { readonly turns: number; readonly measureMs: number },
): Promise<Figure[]> {
  const theirs: PutTarget = {
    pids: etcd.pids,
    put: (number) => etcd.put(number, makeValue(number)),
    putsSince: () => etcd.putsSince(),
  };
  const clients = await Promise.all(CLIENTS.map((each) => RowClients.open(target, each)));
  const samples = CLIENTS.map((): Pair<PutSample>[] => []);
  for (let turn = 0; turn < turns; turn++) {
    for (const [i, outstanding] of CLIENTS.entries()) {
      const measure = async (side: PutTarget) => {
        const sample = await measurePuts(side, { outstanding, warmUpMs: WARM_UP_MS, measureMs });
        await checkPuts(side === theirs ? "etcd" : "Ringtide", side, sample);
        return sample;
      };
      samples[i]?.push(await runBoth(turn, { ours: clients[i] as PutTarget, theirs }, measure));
    }
  }
  await Promise.all(clients.map((each) => each.close()));
  return CLIENTS.flatMap((outstanding, i) => {
    const figure = (name: string, isBetter: Figure["isBetter"], key: keyof PutSample): Figure => ({
      name: `${name}, ${outstanding} ${outstanding === 1 ? "client" : "clients"}`,
      isBetter,
      turns: (samples[i] ?? []).map(({ ours, theirs }) => ({ ours: ours[key], theirs: theirs[key] })),
    });
    return [
      figure("writes/s", "higher", "perSecond"),
      figure("p50, ms", "lower", "p50Ms"),
      figure("p99, ms", "lower", "p99Ms"),
      figure("server CPU µs per write", "lower", "serverCpuMicros"),
    ];
  });
}
