/*
 * A TEXT series stores text that would otherwise be skipped, rejected or read as line protocol. Messages are read
 * synchronously, but only a leader knows for certain whether a series exists. Such text is therefore read both ways, and
 * one reading is chosen before the write.
 */
import { asRingtideError, isTransient, MAX_PATH_LENGTH } from "@ringtide/common";
import type { ServingNode } from "@ringtide/session";
import { DataType, storedType, type Typed } from "@ringtide/tsfile";
import type { Layout, ParsedRows } from "../rows/parsed-rows.ts";
import type { Draft, Gathering, Reading, TextChoice } from "./gathering.ts";
import { isFullLine } from "./line-payloads.ts";

/** A node without a replica asks this often whether a topic with line protocol has got a series. */
const RECHECK_MS = 60_000;
/** Only a message in IoTDB's JSON can have this many placeholders. */
const MAX_CHOICES = 50_000;

interface Placeholder {
  readonly device: string;
  readonly layout: Layout;
  readonly text: string;
  readonly time: number | bigint;
  /** The cell of the value's availability, which is false unless the text is stored. */
  readonly flagCell?: number | undefined;
}

export type ReadingNode = Pick<ServingNode, "cluster" | "sessions">;

export class TextSeries {
  readonly #node: ReadingNode;

  constructor(node: ReadingNode) {
    this.#node = node;
  }

  /** Returns undefined if neither a replica on this node nor a template has the series. */
  isText(device: string, measurement: string): boolean | undefined {
    const { data, metaState } = this.#node.cluster;
    const series = data.localSchemaOf(device)?.find(device, measurement);
    if (series !== undefined) return series.type === DataType.TEXT;
    if (metaState.templates.isEmpty) return undefined;
    const declared = metaState.templates.setOn(device)?.template.series.find((one) => one.measurement === measurement);
    return declared && storedType(declared.type) === DataType.TEXT;
  }

  /** False if the topic of a line has no TEXT series, so that a fleet's lines do not cost a lookup each. */
  mayTakeLine({ state, nowMs }: Reading, text: string): boolean {
    const isText = this.isText(state.parent, state.measurement);
    if (isText !== undefined || state.sendsValues) return isText !== false;
    if (this.#node.cluster.data.localSchemaOf(state.parent) === undefined)
      return Math.abs(nowMs - (state.noSeriesAtMs ?? 0)) >= RECHECK_MS;
    // The replica will show a new series, but may not yet have one that was declared just before the first message.
    if (state.noSeriesAtMs === undefined && isFullLine(text)) state.noSeriesAtMs = nowMs;
    return state.noSeriesAtMs === undefined;
  }

  /**
   * Adds a row with one placeholder, such as "", for a TEXT series. Any other series skips it, because it would be
   * rejected there, or fix the type of a new one.
   */
  addPlaceholder({ device, layout, text, time, flagCell }: Placeholder, reading: Reading): void {
    const { into } = reading;
    const measurement = layout.measurements[0] as string;
    const store = (): void => {
      into.addRow(device, layout, [text], time, [text]);
      if (flagCell !== undefined) into.ifKept(() => into.batch.setBoolean(flagCell, true));
    };
    const skip = (): void => {
      if (flagCell === undefined)
        into.adjusted("valueSkipped", 1, `${device}.${measurement} is ${text.trim() || "empty"}`);
    };
    const isText = this.isText(device, measurement);
    if (isText === false) skip();
    else if (isText === true) store();
    else if (into.choices.length >= MAX_CHOICES) skip();
    else {
      const asText = into.draft(reading, store);
      if (asText.toRow > asText.fromRow) into.undecided.set(asText.fromRow, asText);
      into.choices.push({ device, measurement, asText, otherwise: into.draft(reading, skip) });
    }
  }

  /** Decides the choices of a gathering. After a transient error, it can be called again. */
  async choose(into: Gathering): Promise<void> {
    const { batch, choices } = into;
    const existing = await this.#lookUp(choices.flatMap((choice) => this.#unknownPaths(batch, choice)));
    const firstValues = firstValuesOf(into);
    const kept: Draft[] = [];
    const discarded: Draft[] = [];
    for (const choice of choices) {
      const { device, measurement, asText, otherwise, line } = choice;
      const path = `${device}.${measurement}`;
      const first = firstValues.get(path);
      // An earlier message of the same write may create the series.
      const series = existing.get(path) ?? (first !== undefined && first.row < asText.fromRow ? first : undefined);
      const isText = this.isText(device, measurement) ?? series?.type === DataType.TEXT;
      if (line !== undefined && !isText) line.state.noSeriesAtMs = into.nowMs;
      // One stray text on a topic must not end the series of its lines.
      const keepsLine = line?.isFull === true || existing.has(lineSeriesOf(batch, choice) ?? "");
      (isText ? kept : discarded).push(asText);
      (!isText || (keepsLine && otherwise.toRow > otherwise.fromRow) ? kept : discarded).push(otherwise);
    }
    into.settle(kept, discarded);
  }

  #unknownPaths(batch: ParsedRows, choice: TextChoice): readonly string[] {
    const { device, measurement } = choice;
    const own = this.isText(device, measurement) === undefined ? [`${device}.${measurement}`] : [];
    return own.concat(lineSeriesOf(batch, choice) ?? []);
  }

  async #lookUp(paths: readonly string[]): Promise<ReadonlyMap<string, Typed>> {
    const { sessions } = this.#node;
    const valid = Array.from(new Set(paths)).filter((path) => path.length <= MAX_PATH_LENGTH);
    try {
      return valid.length === 0 ? new Map() : await sessions.shared.existingSeries(valid);
    } catch (error) {
      if (isTransient(asRingtideError(error))) throw error;
      // The sender would repeat the messages forever. Without a series, their values are stored or counted as usual.
      return new Map();
    }
  }
}

/** Returns the series whose existence shows that an ambiguous payload is a line. */
function lineSeriesOf(batch: ParsedRows, { line, otherwise: { fromRow, toRow } }: TextChoice): string | undefined {
  if (line === undefined || line.isFull || fromRow === toRow) return undefined;
  return `${batch.devices[toRow - 1]}.${(batch.layouts[toRow - 1] as Layout).measurements[0]}`;
}

interface FirstValue extends Typed {
  readonly row: number;
}

/** Finds the first certain value of each series, for the devices that have choices. */
function firstValuesOf({ batch, choices }: Gathering): ReadonlyMap<string, FirstValue> {
  const devices = new Set(choices.map(({ device }) => device));
  const isUncertain = new Uint8Array(batch.rows);
  for (const { asText } of choices) isUncertain.fill(1, asText.fromRow, asText.toRow);
  const found = new Map<string, FirstValue>();
  for (const [row, device] of batch.devices.entries()) {
    if (isUncertain[row] === 1 || !devices.has(device)) continue;
    const { measurements, types } = batch.layouts[row] as Layout;
    for (const [i, type] of types.entries()) {
      const path = `${device}.${measurements[i]}`;
      if (!found.has(path)) found.set(path, { row, type });
    }
  }
  return found;
}
