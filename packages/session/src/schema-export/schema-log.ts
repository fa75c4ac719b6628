import { partsOfTemplate } from "@ringtide/cluster";
import { splitSeries } from "@ringtide/common";
import type { LoggedSeries, SchemaLogWriter } from "@ringtide/iotdb-files";
import { type ColumnBatch, SeriesType, type SeriesTypeName, valuesIn } from "@ringtide/tsfile";
import { ownersIn, rowsFound, type SearchOptions } from "../templates/search.ts";

type Row = readonly (string | undefined)[];

const ALL = { path: undefined, limit: undefined, offset: 0, isDetailed: true } as const;

/** Passes the whole schema to the writer. Yields a series count after each batch, when its bytes can be taken. */
export async function* logSchema(options: SearchOptions, writer: SchemaLogWriter): AsyncGenerator<number> {
  const { metaState, coordinator } = options.cluster;
  const { templates } = metaState;
  await coordinator.catchUpMetaForWrite();
  for await (const batch of rowsFound(options, { kind: "showStorageGroup", path: undefined, column: "storage group" }))
    for (const [path = ""] of rowsOf(batch)) writer.storageGroup(path);
  for (const template of templates.all) {
    writer.template(template.name, partsOfTemplate(template));
    for (const path of templates.pathsOf(template.name)) writer.setTemplate(template.name, path);
  }
  yield 0;
  const devices = new AlignedDevices(rowsFound(options, { kind: "showDevices", ...ALL }));
  const ownersOf = ownersIn(templates);
  try {
    for await (const batch of rowsFound(options, { kind: "showTimeseries", ...ALL })) {
      const all = rowsOf(batch).map(seriesOf);
      const aligned = await devices.upTo(all.at(-1)?.path ?? "");
      for (const [device, series] of Map.groupBy(all, ({ path }) => splitSeries(path).device)) {
        const types = new Map(templates.setOn(device)?.template.series.map((one) => [one.measurement, one.type]));
        const isOfTemplate = ({ path, type }: LoggedSeries) => types.get(path.slice(device.length + 1)) === type;
        const ofTemplate = series.filter(isOfTemplate);
        const others = series.filter((one) => !isOfTemplate(one));
        if (ofTemplate.length > 0) for (const owner of ownersOf([device])) writer.useTemplate(owner);
        for (const one of ofTemplate) writer.properties(one);
        if (!aligned.has(device)) for (const one of others) writer.series(one);
        else if (others.length > 0) writer.alignedSeries(device, others);
      }
      yield all.length;
    }
  } finally {
    await devices.close();
  }
}

/** Reads SHOW DEVICES in step with SHOW TIMESERIES, which has the same order, so that few devices are in memory. */
class AlignedDevices {
  readonly #batches: AsyncGenerator<ColumnBatch>;
  #aligned: readonly string[] = [];
  #lastDevice = "";
  #lastSeries = "";

  constructor(batches: AsyncGenerator<ColumnBatch>) {
    this.#batches = batches;
  }

  /** Returns the aligned devices among the series from the previous call's up to `series`. */
  async upTo(series: string): Promise<ReadonlySet<string>> {
    const before = this.#lastSeries;
    this.#aligned = this.#aligned.filter((device) => `${device}.` > before || before.startsWith(`${device}.`));
    this.#lastSeries = series;
    while (`${this.#lastDevice}.` <= series) {
      const next = await this.#batches.next();
      if (next.done === true) break;
      const rows = rowsOf(next.value);
      this.#aligned = this.#aligned.concat(
        rows.flatMap(([device = "", isAligned]) => (isAligned === "true" ? device : [])),
      );
      this.#lastDevice = rows.at(-1)?.[0] ?? this.#lastDevice;
    }
    return new Set(this.#aligned);
  }

  async close(): Promise<void> {
    await this.#batches.return(undefined);
  }
}

function rowsOf({ rows, columns }: ColumnBatch): readonly Row[] {
  const values = columns.map((column) => valuesIn(column));
  return Array.from({ length: rows }, (_, row) => values.map((column) => column[row]?.toString()));
}

/** Parses a row of SHOW TIMESERIES DETAILS. */
function seriesOf(row: Row): LoggedSeries {
  const [path = "", alias, , type, encoding = "", compression = "", tags, attributes, loss, parameters, digits] = row;
  return {
    ...{ path, alias, encoding, compression, type: SeriesType[type as SeriesTypeName] },
    ...{ tags: pairsOf(tags), attributes: pairsOf(attributes) },
    settings: { ...(loss && { loss }), ...pairsOf(parameters), ...(digits && { max_point_number: digits }) },
  };
}

function pairsOf(json = "{}"): LoggedSeries["tags"] {
  return JSON.parse(json) as LoggedSeries["tags"];
}
