import type { Session } from "@ringtide/client";
import { ticksLiteral } from "@ringtide/common";
import type { Plant } from "@ringtide/testkit/sql-model/held/random-plant";
import { typeName } from "@ringtide/tsfile";

/** Without a sign, a deletion from 1970 into 1971 is refused as mistyped. */
const signed = (ticks: bigint): string => (ticks < 0n ? `${ticks}` : `+${ticks}`);

export async function writePlant(session: Pick<Session, "execute">, plant: Plant): Promise<void> {
  for (const { device, measurement, type } of plant.series)
    await session.execute(`CREATE TIMESERIES ${device}.${measurement} ${typeName(type)}`);
  for (const event of plant.history) {
    if (!("series" in event)) {
      await session.execute("FLUSH");
      continue;
    }
    const { device, measurement, points } = event.series;
    const rows = points.map(
      ({ time, value }) =>
        `(${ticksLiteral(time, plant.precision)}, ${typeof value === "string" ? `'${value}'` : String(value)})`,
    );
    if (event.kind === "delete")
      await session.execute(
        `DELETE FROM ${device}.${measurement} WHERE time >= ${signed(event.from)} AND time <= ${signed(event.to)}`,
      );
    else if (rows.length > 0)
      await session.execute(`INSERT INTO ${device}(time, ${measurement}) VALUES ${rows.join()}`);
  }
}
