import { createHash } from "node:crypto";
import { addressOf } from "@ringtide/cli";
import { connect, fetchRing, operate, type PartitionsReport } from "@ringtide/client";
import { HANG_LIMIT_MS, SeededRandom } from "@ringtide/testkit/testing";
import { type ColumnBatch, timeAt, valueAt } from "@ringtide/tsfile";
import { NO_TIMEOUTS } from "./cluster.ts";

/* Results that are larger than the buffers between a replica and a client, so that a pausing client stalls the replica. */

const TABLET_ROWS = 50_000;

/** The data group of a device, with the client addresses of its replicas and of its leader, if it has one. */
export async function groupOfDevice(address: string, device: string) {
  const { partitions } = await operate<PartitionsReport>(addressOf(address), { do: "partitions", path: device });
  const { groups, nodes } = await fetchRing(addressOf(address));
  const group = groups.find((one) => one.group === partitions[0]?.group);
  const addressOfNode = (id: number | undefined) => `127.0.0.1:${nodes.find(({ node }) => node === id)?.clientPort}`;
  return { name: group?.group, members: group?.members.map(addressOfNode) ?? [], leader: addressOfNode(group?.leader) };
}

/** Writes random values, which do not compress. The devices take turns, so that each time has one row. */
export async function writeRandomRows(
  addresses: readonly string[],
  devices: readonly string[],
  { rows, columns }: { readonly rows: number; readonly columns: number },
): Promise<void> {
  const session = await connect({ addresses: [...addresses], ...NO_TIMEOUTS });
  const random = new SeededRandom(1);
  try {
    for (let from = 0; from < rows / devices.length; from += TABLET_ROWS)
      for (const [at, device] of devices.entries()) {
        const length = Math.min(TABLET_ROWS, rows / devices.length - from);
        const times = Array.from({ length }, (_, row) => (from + row) * devices.length + at);
        const column = (_: unknown, number: number) =>
          ({ name: `s${number}`, type: "DOUBLE", values: times.map(() => random.between(0, 1) / 3) }) as const;
        await session.insert({ device, times, columns: Array.from({ length: columns }, column) });
      }
  } finally {
    await session.close();
  }
}

/** Reads a result, and returns a digest of its rows in order. `after` gets the number of rows so far. */
export async function digestOfResult(
  address: string,
  sql: string,
  after: (rows: number) => Promise<void> = async () => undefined,
): Promise<{ readonly rows: number; readonly digest: string; readonly served: string }> {
  const session = await connect({ addresses: [address], ...NO_TIMEOUTS });
  try {
    const result = await session.execute(sql, { consistency: "strong", timeoutMs: 10 * HANG_LIMIT_MS });
    const hash = createHash("sha1");
    let rows = 0;
    for await (const batch of result.batches()) {
      hash.update(cellsOf(batch));
      rows += batch.rows;
      await after(rows);
    }
    return { rows, digest: hash.digest("hex"), served: result.served };
  } finally {
    await session.close();
  }
}

/** The cells row by row, so that the digest does not depend on where batches end. A device is its number. */
function cellsOf({ rows, times, columns }: ColumnBatch): Float64Array {
  const cells = new Float64Array(rows * (columns.length + 1));
  for (let row = 0, at = 0; row < rows; row++) {
    cells[at++] = times === undefined ? -1 : Number(timeAt(times, row));
    for (const column of columns) {
      const value = valueAt(column, row) ?? -1;
      cells[at++] = Number(typeof value === "string" ? value.slice(value.lastIndexOf("d") + 1) : value);
    }
  }
  return cells;
}
