import type { SeriesDefinition } from "@ringtide/engine";
import type { DialectName } from "@ringtide/session";
import { DataType } from "@ringtide/tsfile";
import { Engines } from "./engines.ts";
import { TestCluster } from "./test-cluster.ts";

const pairs = (object: Readonly<Record<string, string>>) => new Map(Object.entries(object));

type Described = Omit<SeriesDefinition, "type" | "encoding" | "compression"> & {
  readonly type?: DataType;
  /** The values at times 1, 2 and so on. */
  readonly values?: readonly number[];
};

const SERIES: readonly Described[] = [
  {
    path: "root.f.d1.s1",
    alias: "heat",
    tags: pairs({ city: "Beijing", workshop: "w1" }),
    attributes: new Map([
      ["__proto__", 'a "b"'],
      ["10", "x"],
      ["9", "y"],
    ]),
    settings: pairs({ LOSS: "sdt", COMPDEV: "2", MAX_POINT_NUMBER: "3" }),
    values: [1, 2, 3, 4],
  },
  { path: "root.f.d1.s2", alias: "speed", tags: pairs({ city: "Beijing" }), type: DataType.INT32, values: [7] },
  { path: "root.f.d2.s1", tags: pairs({ city: "Beijing", workshop: "w2" }), isAligned: true, values: [10, 20] },
  { path: "root.f.d2.s2", alias: "heat", values: [5, 6] },
  { path: "root.f.d3.s1", tags: pairs({ city: "Shanghai", workshop: "w1" }), template: "t", values: [100] },
  { path: "root.f.d3.heat", template: "t", values: [8] },
  { path: "root.f.d4.s1", tags: pairs({ city: "Shanghai", workshop: "w2" }), template: "u", values: [200] },
  { path: "root.f.D5.s1", values: [9] },
  { path: "root.f.D5.empty" },
];

/** Series with all kinds of properties, in real storage. */
export class Factory extends TestCluster {
  readonly engines: Engines;

  private constructor(engines: Engines) {
    super(engines.engines, ["root.f"]);
    this.engines = engines;
  }

  static async open(): Promise<Factory> {
    const engines = await Engines.open();
    for (const { values = [], type = DataType.DOUBLE, ...one } of SERIES) {
      const [device, measurement] = [one.path.slice(0, 9), one.path.slice(10)];
      const series = [{ ...one, type, encoding: "PLAIN", compression: "SNAPPY" }];
      engines.apply(engines.engineOf(device), { kind: "createSeries", series });
      const points = values.map((value, at) => ({ time: BigInt(at + 1), value }));
      if (points.length > 0) engines.insertPoints({ device, measurement, type, points });
    }
    await engines.flush();
    return new Factory(engines);
  }

  /** The names of the columns, then the rows, with their times if they have any. */
  async table(sql: string, dialect: DialectName = "ringtide"): Promise<readonly (readonly unknown[])[]> {
    const { names, rows } = await this.rows(sql, "UTC", dialect);
    return [names, ...rows.map(({ time, values }) => (time === undefined ? values : [Number(time), ...values]))];
  }

  /** The first column, without `root.f.`. */
  async found(sql: string, dialect: DialectName = "ringtide"): Promise<readonly string[]> {
    return (await this.table(sql, dialect)).slice(1).map(([first]) => String(first).replace("root.f.", ""));
  }
}
