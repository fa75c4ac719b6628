/* The picture of the slots, and of the nodes that hold them. */

import type { ConsoleCluster, ConsoleGroup } from "@ringtide/proto";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { seriesColor } from "../plot/curve.ts";
import { counted, countText, nodesText } from "../ui/format.ts";

const SLOT_RADIUS = 134;
const NODE_RADIUS = 90;

/** `turn` is a fraction of the circle, clockwise from the top. */
function pointAt(turn: number, radius: number): readonly [number, number] {
  return [radius * Math.sin(2 * Math.PI * turn), -radius * Math.cos(2 * Math.PI * turn)];
}

export function slotCount({ slots }: ConsoleGroup): number {
  return slots.reduce((sum, [from, to]) => sum + to - from, 0);
}

export function nodeColor(node: number): string {
  return seriesColor(node - 1);
}

/** Each arc is a range of slots, in the color of its group's leader. The tables of the page have the same facts. */
export function Ring({ cluster: { nodes, groups, slots } }: { readonly cluster: ConsoleCluster }): JSX.Element {
  const [pointed, setPointed] = useState("");
  const chosen = groups.find(({ group }) => group === pointed);
  const members = chosen?.replicas.map(({ node }) => node);
  const size = Math.min(19, 250 / nodes.length);
  return (
    <figure class="ring">
      <svg
        viewBox="-150 -150 300 300"
        role="img"
        aria-label={`${counted(slots, "slot")} on ${counted(nodes.length, "node")}`}
      >
        {groups.map((each) => (
          <g
            key={each.group}
            class={chosen === undefined || chosen === each ? "slots" : "slots faded"}
            style={{ stroke: each.leader === 0 ? "var(--border-strong)" : nodeColor(each.leader) }}
            onPointerEnter={() => setPointed(each.group)}
            onPointerLeave={({ pointerType }) => pointerType === "mouse" && setPointed("")}
          >
            {each.slots.map(([from, to]) => {
              const length = (to - from) / slots;
              const gap = length === 1 ? 0 : Math.min(0.003, length / 4);
              return (
                <circle
                  key={from}
                  r={SLOT_RADIUS}
                  pathLength={1}
                  stroke-dasharray={`${length - gap} 1`}
                  transform={`rotate(${(360 * from) / slots - 90})`}
                />
              );
            })}
          </g>
        ))}
        <circle class="orbit" r={NODE_RADIUS} />
        {nodes.map(({ node, state }, at) => (
          <g
            key={node}
            class={`node ${state} ${members?.includes(node) === false ? "faded" : ""}`}
            style={{ "--color": nodeColor(node), fontSize: `${0.8 * size}px` }}
            transform={`translate(${pointAt((at + 0.5) / nodes.length, NODE_RADIUS).join(" ")})`}
          >
            <circle r={size} />
            <text>{node}</text>
          </g>
        ))}
        <text class="count" y={-8}>
          {countText(chosen === undefined ? slots : slotCount(chosen))}
        </text>
        <text class="unit" y={14}>
          slots
        </text>
      </svg>
      <figcaption>
        {chosen === undefined
          ? "Slots have the color of the node that leads them, and are gray without a leader."
          : `${chosen.group} is on ${nodesText(members ?? [])}, ${chosen.leader === 0 ? "without a leader" : `led by node ${chosen.leader}`}.`}
      </figcaption>
    </figure>
  );
}
