import { nearestTtlPath } from "@ringtide/common";
import { Dice } from "@ringtide/testkit/sql-model/dice";
import { SEED } from "@ringtide/testkit/testing";
import { DataType } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { type Device, Schema } from "../src/schema/schema.ts";
import { seriesIdsOf } from "../src/sources/series-ids.ts";

const TTL_PATHS = ["root", "root.a", "root.a.**", "root.a!", "root.a.d1", "root.a.d1!", "root.b.**", "root.b.d2.**"];

function change(schema: Schema, dice: Dice): void {
  const path = ["root", dice.pick(["a", "b"]), `d${dice.below(12)}`, "x"].slice(0, 2 + dice.below(3)).join(".");
  const device = schema.device(path);
  const measurement = dice.pick(["u", "v", "w"]);
  const series = device?.find(measurement);
  if (device === undefined && dice.chance(0.3) && schema.deviceCount > 0)
    schema.addLike(dice.pick(Array.from(schema.devices())), path);
  else if (device === undefined || series === undefined) {
    const type = dice.pick([DataType.INT32, DataType.TEXT]);
    schema.add({ device: path, measurement, type, encoding: "PLAIN", compression: "SNAPPY" });
  } else if (dice.chance(0.3)) {
    const widened = { ...series, type: DataType.DOUBLE, widenedFrom: DataType.INT32 };
    schema.replace(
      device,
      device.series().map((one) => (one.id === series.id ? widened : one)),
    );
  } else schema.remove(device, dice.chance(0.5) ? device.seriesIds : seriesIdsOf([series.id]));
}

it(`the table follows created, widened and dropped series, and the TTLs of each read, seed ${SEED}`, () => {
  const dice = new Dice(SEED);
  const schema = new Schema({ name: "device-hash", slotCount: 100, salt: 1 });
  const { table } = schema;
  const seriesOfKind = new Map<number, string>();
  const pickTtls = () => TTL_PATHS.filter(() => dice.chance(0.2)).map((path) => ({ path }));
  const firstTtls = [{ path: "root.a" }];
  const longRead = table.ttlClasses(firstTtls);
  for (let round = 0; round < 300; round++) {
    for (let count = 0; count < 8; count++) change(schema, dice);
    const ttls = pickTtls();
    const classes = table.ttlClasses(ttls);
    const byId = new Map(Array.from(schema.devices(), (device) => [device.id, device]));
    const nearest = (list: typeof ttls, { path }: Device) => nearestTtlPath(new Set(list.map((ttl) => ttl.path)), path);
    const present = Array.from({ length: schema.nextIds.device + 100 }, (_, id) => id).filter(
      (id) => table.kindOf(id) !== 0 || table.device(id) !== undefined || classes.of(id) !== -1,
    );
    expect(present).toEqual(Array.from(byId.keys()));
    for (const [id, device] of byId) {
      const series = device.series();
      const text = JSON.stringify(series.map(({ measurement, type }) => [measurement, type]));
      if (!seriesOfKind.has(table.kindOf(id))) seriesOfKind.set(table.kindOf(id), text);
      const first = table.firstSeriesIdOf(id);
      expect({
        isSame: table.device(id) === device,
        slot: table.slotOf(id),
        series: seriesOfKind.get(table.kindOf(id)),
        ids: series.map((one, at) => (first === 0 ? one.id : first + at)),
        ttls: [ttls[classes.of(id)]?.path, firstTtls[longRead.of(id)]?.path],
      }).toEqual({
        isSame: true,
        slot: device.slot,
        series: text,
        ids: series.map((one) => one.id),
        ttls: [nearest(ttls, device), nearest(firstTtls, device)],
      });
    }
  }
});
