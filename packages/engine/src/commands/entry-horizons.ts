import { MIN_TIME } from "@ringtide/tsfile";
import type { Removal, SetHorizonsCommand, TrimmedDevices } from "../api.ts";
import type { ReplicaState } from "../memory/state.ts";
import type { Match } from "../schema/matched-series.ts";
import type { Edge } from "../store/change-records.ts";
import { isInRuns } from "./id-runs.ts";

/** Raises the horizons of the devices from which one log entry removes their oldest rows. */
export class EntryHorizons {
  readonly #state: ReplicaState;
  readonly #trimmed: readonly TrimmedDevices[];
  readonly #version: number;
  readonly #expiredVersion: number;
  #lastEdge: Edge | undefined;

  constructor(state: ReplicaState, index: number, removal: Removal | undefined, isExpiry: boolean) {
    this.#state = state;
    this.#trimmed = removal?.trimmed ?? [];
    this.#version = Math.min(index, removal?.version ?? 0);
    this.#expiredVersion = isExpiry ? this.#version : 0;
    if (removal?.isGuessed === true) state.history.lose("lostDeletion", index);
  }

  /** True if a deletion that begins at `from` is a trim for this device. */
  trims({ device }: Match, from: bigint): boolean {
    const trimmed = this.#trimmedOf(device.id);
    return trimmed !== undefined && from <= trimmed.through;
  }

  raise(matched: readonly Match[]): void {
    if (this.#trimmed.length === 0) return;
    for (const match of matched) {
      const edge = this.#edgeOf(match);
      if (edge !== undefined) this.#state.horizons.raise(match.device, edge);
    }
  }

  /** Like `raise`. Call it before the series are removed from the schema. */
  remove(matched: readonly Match[]): void {
    const { horizons, schema } = this.#state;
    const whole = matched.filter(hasAllSeries);
    if (whole.length < matched.length) this.raise(matched.filter((match) => !hasAllSeries(match)));
    horizons.remove(
      whole.map(({ device }) => device),
      ({ id }) => this.#edgeFor(id, undefined),
      (path) => schema.device(path) !== undefined,
    );
  }

  #trimmedOf(deviceId: number): TrimmedDevices | undefined {
    return this.#trimmed.find(({ ids }) => isInRuns(ids, deviceId));
  }

  #edgeOf(match: Match): Edge | undefined {
    const { device, ids } = match;
    if (hasAllSeries(match)) return this.#edgeFor(device.id, undefined);
    const measurements: string[] = [];
    for (let at = 0; at < device.seriesCount; at++) if (ids.has(device.idAt(at))) measurements.push(device.nameAt(at));
    return this.#edgeFor(device.id, measurements);
  }

  #edgeFor(deviceId: number, measurements: Edge["measurements"]): Edge | undefined {
    const time = this.#trimmedOf(deviceId)?.horizon ?? MIN_TIME;
    if (time === MIN_TIME) return undefined;
    const last = this.#lastEdge;
    if (last?.time !== time || last.measurements?.join(".") !== measurements?.join("."))
      this.#lastEdge = { time, version: this.#version, expiredVersion: this.#expiredVersion, measurements };
    return this.#lastEdge;
  }
}

function hasAllSeries({ device, ids }: Match): boolean {
  return ids.size === device.seriesCount;
}

export function setHorizons({ schema, horizons }: ReplicaState, command: SetHorizonsCommand): number {
  for (const { deviceId, time } of command.horizons) {
    const device = schema.table.device(deviceId);
    if (device !== undefined) horizons.raise(device, { time, version: 0, expiredVersion: 0, measurements: undefined });
  }
  return command.horizons.length;
}
