import type { DeviceVisitor, TimeRange } from "@ringtide/engine";
import { type ColumnBatch, eraOf, sliceBatch, type Value } from "@ringtide/tsfile";
import type { AggregateItem, SetsOperation } from "../../model.ts";
import type { ColumnInput, SetLayout } from "../../operators/set-layout.ts";
import { type WindowGrid, wholeRange, windowGrid } from "../../operators/window-grid.ts";
import { intersectRanges, isEmptyRange, NO_TIMES } from "../../ranges.ts";
import type { DeviceKind } from "../device-kinds.ts";
import { perKind, scanList } from "../gather-devices.ts";
import type { ReplicaContext } from "../resolve.ts";
import { type DeviceList, type Members, partOfList, seriesOfMember, tagOfMember } from "../selection.ts";
import { readRows } from "../source.ts";
import { eraNumber, type HeldSets, isStartOfSet } from "./held-sets.ts";
import { type MemberFilter, memberFilter } from "./member-filter.ts";
import { AggregateMaker, PointMaker } from "./row-makers.ts";
import { paced } from "./sort-order.ts";
import { SparseWindows } from "./sparse-windows.ts";

/** Reading a device by itself costs about as much as scanning this many rows, but can stop after `mostRows`. */
const ALONE_ROWS = 2048;

/** Reads the members of consecutive sets into `HeldSets`: in one scan where possible, and otherwise one at a time. */
export class SetReader {
  /** The windows of aggregates. Undefined for points. */
  readonly grid: WindowGrid | undefined;
  /** The positions that rows can have: times, or numbers of windows. */
  readonly positions: TimeRange;
  readonly #context: ReplicaContext;
  readonly #members: Members;
  readonly #mostRows: number;
  readonly #maker: PointMaker | AggregateMaker;
  readonly #filterOf: ((member: number) => MemberFilter) | undefined;
  /** Set if the last point of each series is all that the query needs. */
  readonly #lastInputsOf: ((kind: DeviceKind) => readonly ColumnInput[]) | undefined;

  /** Throws TYPE_MISMATCH if the predicate does not suit a device. */
  constructor(context: ReplicaContext, operation: SetsOperation, members: Members, layout: SetLayout) {
    const { range, predicate, descending } = context.fragment;
    const { items, windows, mostRows = Number.POSITIVE_INFINITY } = operation;
    this.#context = context;
    this.#members = members;
    this.#mostRows = mostRows;
    let needsOnlyLast = descending && mostRows === 1;
    if (items[0]?.name === undefined) {
      this.positions = range;
      this.#maker = new PointMaker(context, members, layout, mostRows);
    } else {
      const grid = windows === undefined ? wholeRange(range) : windowGrid(windows);
      this.grid = grid;
      this.positions = { from: BigInt(grid.firstEndingFrom(range.from)), to: BigInt(grid.lastBeginningBy(range.to)) };
      const asked = { items: items as readonly AggregateItem[], windows: new SparseWindows(grid, windows) };
      this.#maker = new AggregateMaker(context, members, layout, asked);
      needsOnlyLast = windows === undefined && items.every(({ name }) => name === "last_value" || name === "max_time");
    }
    if (predicate !== undefined) {
      const ofKind = perKind((kind) => memberFilter(context, predicate, kind));
      for (const kind of members.distinctKinds) ofKind(kind);
      this.#filterOf = (member) => ofKind(members.kinds[member] as DeviceKind);
    } else if (needsOnlyLast) this.#lastInputsOf = perKind(({ series }) => layout.inputsOf(series));
  }

  async read(held: HeldSets): Promise<void> {
    const { starts } = this.#members;
    const first = starts[held.floor.set] as number;
    const end = starts[held.horizon.set + (isStartOfSet(held.horizon) ? 0 : 1)] as number;
    const range = this.#rangeOf(held, first);
    if (isEmptyRange(range) || this.#mostRows === 0) return;
    const list = partOfList(this.#members, first, end);
    let left = Array.from(list.paths, (_, at) => first + at);
    if (this.#lastInputsOf !== undefined) left = await this.#readLast(held, list, left, this.#lastInputsOf);
    if (left.length > 0) {
      const rest = left.length === list.paths.length ? list : this.#listOf(left);
      left = await this.#scan(held, rest, left, range);
    }
    for (const member of left) if (held.wants(member)) await this.#readAlone(held, member);
  }

  #listOf(members: readonly number[]): DeviceList {
    const { paths, kinds } = this.#members;
    return { paths: members.map((at) => paths[at] as string), kinds: members.map((at) => kinds[at] as DeviceKind) };
  }

  /** The times of a member's points that the held rows can need. */
  #rangeOf(held: HeldSets, member: number): TimeRange {
    const { grid } = this;
    const positions = intersectRanges(this.positions, held.positionsOf(member, this.positions));
    if (grid === undefined) return positions;
    if (isEmptyRange(positions)) return NO_TIMES;
    const covered = { from: grid.first(Number(positions.from)), to: grid.last(Number(positions.to)) };
    return intersectRanges(this.#context.fragment.range, covered);
  }

  /** Scans a list, whose entries are these members. Returns the members that must be read by themselves. */
  async #scan(held: HeldSets, list: DeviceList, members: readonly number[], range: TimeRange): Promise<number[]> {
    const [maker, filterOf] = [this.#maker, this.#filterOf];
    const isRead = new Uint8Array(members.length);
    let [member, visited, rows] = [0, 0, 0];
    const visitor: Omit<DeviceVisitor, "skipped"> = {
      takesSharedRows: true,
      begin: (at) => {
        member = members[at] as number;
        maker.begin(held, member);
      },
      rows: (batch, from, to) => {
        rows += to - from;
        const added = held.wants(member) && this.#addRange(held, member, batch, from, to);
        return typeof added === "boolean" ? undefined : added.then(() => undefined);
      },
      end: (at) => {
        maker.end();
        isRead[at] = 1;
        return maker instanceof AggregateMaker || rows <= ++visited * (ALONE_ROWS + 2 * this.#mostRows);
      },
    };
    if (maker instanceof AggregateMaker && filterOf === undefined) {
      visitor.takesStatistics = (at, base, first, last) =>
        !held.wants(members[at] as number) || maker.takesStatistics(members[at] as number, base, first, last);
      visitor.statistics = (series, base, statistics) => {
        if (held.wants(member)) maker.addStatistics(series, base, statistics);
      };
    } else if (filterOf !== undefined)
      visitor.needsBlock = (at, statisticsOf) =>
        held.wants(members[at] as number) && filterOf(members[at] as number).needsBlock(statisticsOf);
    await scanList(this.#context, list, range, visitor);
    return members.filter((_, at) => isRead[at] === 0);
  }

  #addRange(held: HeldSets, member: number, batch: ColumnBatch, from: number, to: number): boolean | Promise<boolean> {
    const maker = this.#maker;
    if (maker instanceof AggregateMaker && this.#filterOf === undefined && !held.isNearlyFull) {
      maker.addShared(batch, from, to);
      return true;
    }
    return this.#add(held, member, sliceBatch(batch, from, to));
  }

  /** Returns what `RowMaker.add` returns. */
  #add(held: HeldSets, member: number, batch: ColumnBatch): boolean | Promise<boolean> {
    const mask = this.#filterOf?.(member).judge(batch, (key) => tagOfMember(this.#members, member, key));
    if (!(mask instanceof Promise || held.isNearlyFull)) return this.#maker.add(batch, mask);
    return Promise.resolve(mask).then(async (made) => {
      if (held.isNearlyFull) await paced(held.compact(), this.#context.pacer);
      return this.#maker.add(batch, made);
    });
  }

  async #readAlone(held: HeldSets, member: number): Promise<void> {
    const [context, maker] = [this.#context, this.#maker];
    await context.pacer.pace();
    if (held.isNearlyFull) await paced(held.compact(), context.pacer);
    const range = this.#rangeOf(held, member);
    const filter = this.#filterOf?.(member);
    maker.begin(held, member);
    if (maker instanceof AggregateMaker && filter === undefined) await maker.readAlone(range);
    else {
      const descending = context.fragment.descending && maker instanceof PointMaker;
      const narrowed = { ...context, fragment: { ...context.fragment, range, descending } };
      for await (const batch of readRows(narrowed, seriesOfMember(this.#members, member), filter?.needsBlock))
        if (!(await this.#add(held, member, batch))) break;
    }
    maker.end();
  }

  /** Makes each member's row from the last points of its series. Returns the members for which those are not enough. */
  async #readLast(
    held: HeldSets,
    { paths, kinds }: DeviceList,
    members: readonly number[],
    inputsOf: (kind: DeviceKind) => readonly ColumnInput[],
  ): Promise<number[]> {
    const { reader, fragment, signal } = this.#context;
    const { range } = fragment;
    const left: number[] = [];
    const [times, values]: [(bigint | undefined)[], Value[]] = [[], []];
    let [current, latest] = [-1, range.from];
    const finish = () => {
      if (current < 0) return;
      const member = members[current] as number;
      if (latest > range.to) return void left.push(member);
      const isPoint = this.grid === undefined;
      const row = isPoint
        ? held.addRow(member, eraNumber(latest), Number(latest - eraOf(latest)))
        : held.addRow(member, 0, 0);
      if (row < 0) return;
      for (const { series, column, aggregate } of inputsOf(kinds[current] as DeviceKind))
        if (isPoint ? times[series] === latest : times[series] !== undefined)
          held.store.put(row, column, aggregate === "max_time" ? times[series] : values[series]);
      held.account();
    };
    const point = (device: number, series: number, time: bigint, value: Value) => {
      if (device !== current) {
        finish();
        times.fill(undefined);
        current = device;
        latest = time;
      }
      if (time > latest) latest = time;
      times[series] = time;
      values[series] = value;
    };
    const seriesOf = (at: number) => (kinds[at] as DeviceKind).stored;
    const skipped = (at: number) => void left.push(members[at] as number);
    await reader.lastOfDevices({ devices: paths, seriesOf, range, signal }, { point, skipped });
    finish();
    return left.sort((a, b) => a - b);
  }
}
