import { expect, it } from "vitest";
import type { DataGroupPlan } from "../../src/base/members.ts";
import type { NodeStatus } from "../../src/base/status.ts";
import { scheduleMoves } from "../../src/tasks/schedule-moves.ts";

/** The members of a group before and after a move, one digit per node. The first member leads. */
type Move = `${number}>${number}`;

function planOf(move: Move, group: number): DataGroupPlan & { wanted: number[] } {
  const [members = [], wanted = []] = move.split(">").map((ids) => Array.from(ids, Number));
  return { group, home: members[0] as number, members, wanted };
}

/** Returns the moves that start while nodes 8 and 9 are down. */
function started(due: readonly Move[], running: readonly Move[] = []): readonly (Move | undefined)[] {
  const statuses = new Map(
    [1, 2, 3, 4, 5, 6, 7].map((id) => [id, { diskLevel: 0, replicas: [] } as unknown as NodeStatus]),
  );
  const moves = due.map(planOf).map(({ wanted, ...plan }) => ({ plan, placement: { ...plan, members: wanted } }));
  const groups = running.map((move, i) => planOf(move, 100 + i));
  return scheduleMoves(moves, groups, statuses).map(({ group }) => due[group]);
}

it("moves between different nodes all start at once", () => {
  const due: Move[] = ["129>123", "239>234", "349>345", "459>456", "569>567"];
  expect(started(due)).toEqual(due);
});

it("a node sends two moves at a time, and receives two", () => {
  expect(started(["123>124", "123>125", "123>126"])).toEqual(["123>124", "123>125"]);
  expect(started(["123>127", "234>237"], ["345>347"])).toEqual(["123>127"]);
});

it("groups with the fewest live replicas go first, and keep their place while they wait", () => {
  expect(started(["123>127", "234>237", "349>347"])).toEqual(["349>347", "123>127"]);
  expect(started(["234>237", "345>347", "129>127"], ["123>124", "123>125"])).toEqual(["234>237"]);
});

it("a move with a silent target or without a majority delays no other", () => {
  expect(started(["123>124"], ["123>129", "123>128", "189>145", "189>146"])).toEqual(["123>124"]);
});
