import { connect, tabletFromArrays } from "@ringtide/client";
import cliProgress from "cli-progress";
import type { Station } from "./dataset.ts";

const ROWS_PER_TABLET = 500;

/** Inserts the stations with a progress bar, and returns the number of acknowledged rows and points. */
export async function loadStations(
  addresses: readonly string[],
  stations: readonly Station[],
): Promise<{ rows: number; points: number }> {
  const total = stations.reduce((sum, station) => sum + station.times.length, 0);
  // The bar shows nothing without a terminal. The caller prints what was loaded.
  const bar = new cliProgress.SingleBar(
    { format: "loading [{bar}] {value}/{total} rows", barsize: 40, stream: process.stdout },
    cliProgress.Presets.legacy,
  );
  const session = await connect({ addresses });
  bar.start(total, 0);
  let points = 0;
  const send = async (station: Station, from: number, to: number) => {
    const columns = station.columns.map((column) => ({ ...column, values: column.values.slice(from, to) }));
    await session.insert(tabletFromArrays({ device: station.device, times: station.times.slice(from, to), columns }));
    points += (to - from) * columns.length;
    bar.increment(to - from);
  };
  // Tablets that overtake each other change the last digits of an average, and every run should print the same.
  const sendInOrder = async (station: Station) => {
    for (let from = 0; from < station.times.length; from += ROWS_PER_TABLET)
      await send(station, from, Math.min(from + ROWS_PER_TABLET, station.times.length));
  };
  try {
    await Promise.all(stations.map(sendInOrder));
  } finally {
    bar.stop();
    await session.close();
  }
  return { rows: total, points };
}
