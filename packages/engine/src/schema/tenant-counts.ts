import { tenantOf } from "@ringtide/common";
import type { Device } from "./device.ts";
import { nameWeight } from "./name-sizes.ts";

/** Approximate memory of a tenant's entry, with its name. */
const TENANT_BYTES = 200;

interface Tally {
  readonly tenant: string;
  /** The series, and the weight of long device paths. */
  series: number;
  /** The weight of long measurement names, once for each device that has them. */
  measurementWeight: number;
}

/** Counts the series of one schema by tenant. */
export class TenantCounts {
  readonly #tallies = new Map<string, Tally>();
  /** Devices of one tenant usually change together. */
  #last: Tally | undefined;
  #measurementWeight = 0;

  get sizeBytes(): number {
    return this.#tallies.size * TENANT_BYTES;
  }

  /** Adds a device that has series, or takes it out. */
  count({ path, seriesCount, layout }: Device, sign: 1 | -1): void {
    const tally = this.#tallyOf(path);
    const weight = sign * layout.nameWeightOf(seriesCount);
    tally.series += sign * (seriesCount + nameWeight(path));
    tally.measurementWeight += weight;
    this.#measurementWeight += weight;
    this.#last = tally.series > 0 ? tally : undefined;
    if (tally.series === 0) this.#tallies.delete(tally.tenant);
  }

  #tallyOf(path: string): Tally {
    const last = this.#last;
    if (last !== undefined && path[last.tenant.length] === "." && path.startsWith(last.tenant)) return last;
    const tenant = tenantOf(path);
    const tally = this.#tallies.get(tenant) ?? { tenant, series: 0, measurementWeight: 0 };
    this.#tallies.set(tenant, tally);
    return tally;
  }

  /** Devices of any tenants share their measurement names, so `sharedWeight` of those is divided by use. */
  *list(sharedWeight: number): Generator<readonly [tenant: string, series: number]> {
    for (const { tenant, series, measurementWeight } of this.#tallies.values()) {
      const share = measurementWeight === 0 ? 0 : measurementWeight / this.#measurementWeight;
      yield [tenant, series + Math.round(share * sharedWeight)];
    }
  }
}
