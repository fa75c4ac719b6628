import type { NodeStatus, SecretStatus } from "@ringtide/cluster";
import { expect, it } from "vitest";
import { problemsOf, remarksOf } from "../src/operator/doctor.ts";
import type { Evidence } from "../src/operator/facts.ts";
import { rotationReport } from "../src/operator/secret.ts";
import { soundCluster } from "./support/cluster-facts.ts";

const CLOSED: SecretStatus = { id: "a", isOpen: false, isEmpty: false, isWeak: false };
const OPEN: SecretStatus = { isOpen: true, isEmpty: false, isWeak: false };
const EMPTY: SecretStatus = { ...OPEN, isEmpty: true };
const ROTATING: SecretStatus = { ...CLOSED, step: "distribute" };
const OF_OLD_RELEASE = { secret: undefined };

type Differences = Readonly<Record<number, Partial<Record<keyof NodeStatus, unknown>> | "down">>;

/** Four nodes that report the same secret, apart from `differences`. */
function cluster(secret: SecretStatus, differences: Differences = {}, bindHost = "0.0.0.0"): Evidence {
  const settings = { ...soundCluster().statuses.get(1)?.settings, bindHost, hasSecret: !secret.isEmpty };
  const changes = [1, 2, 3, 4].map((id) => {
    const own = differences[id];
    return [id, own === "down" ? undefined : { node: { settings, secret, ...own } }];
  });
  return soundCluster(Object.fromEntries(changes));
}

function findingsOf(evidence: Evidence): readonly string[] {
  return [
    ...problemsOf(evidence).map(({ problem, text, advice }) => `problem ${problem}: ${text}; ${advice}`),
    ...remarksOf(evidence).map(({ remark, text, advice }) => `note ${remark}: ${text}; ${advice}`),
  ].filter((finding) => /^\w+ \S*(secret|rotation|cluster-open)/.test(finding));
}

it.each<[string, Evidence]>([
  ["a closed cluster", cluster(CLOSED)],
  ["a member that is down outside a rotation", cluster(CLOSED, { 3: "down" })],
  ["the empty secret, which admits only the own machine", cluster({ ...CLOSED, isEmpty: true })],
  ["a weak secret on loopback", cluster({ ...CLOSED, isWeak: true }, {}, "127.0.0.1")],
])("doctor says nothing about %s", (_, evidence) => {
  expect(findingsOf(evidence)).toEqual([]);
});

it.each<[string, Evidence, RegExp]>([
  [
    "a held cluster without a secret",
    cluster(EMPTY, { 2: { heldVersion: 6 } }),
    /^problem no-secret: nodes 1, 2, 3, 4 can be reached.*; remove hold_upgrade_at on node 2\./,
  ],
  [
    "a held cluster on loopback",
    cluster(EMPTY, { 2: { heldVersion: 6 } }, "127.0.0.1"),
    /^note cluster-open: .*; remove hold_upgrade_at on node 2\./,
  ],
  [
    "the members that delay an upgrade",
    cluster(OPEN, { 3: OF_OLD_RELEASE, 4: "down" }),
    /^note cluster-open: .*; upgrade node 3, and start or remove node 4\./,
  ],
  [
    "a member that delays closing",
    cluster({ ...EMPTY, step: "distribute" }, { 4: "down" }),
    /^problem no-secret: .*; start or remove node 4\./,
  ],
  [
    "a rotation that is running",
    cluster(ROTATING, { 2: { secret: { ...ROTATING, waitingFor: [4] } } }),
    /^note secret-rotating: .*waits for node 4;/,
  ],
  ["a delayed rotation", cluster(ROTATING, { 3: "down" }), /^problem rotation-delayed: .* waits for node 3,/],
  ["a weak secret", cluster({ ...CLOSED, isWeak: true }), /^problem weak-secret: /],
])("doctor reports %s once", (_, evidence, finding) => {
  expect(findingsOf(evidence)).toEqual([expect.stringMatching(finding)]);
});

it("a rotation has the leader's step, and waits for silent members unless they are lost", () => {
  const evidence = cluster(
    { ...CLOSED, step: "switch" },
    {
      2: { secret: { ...CLOSED, step: "retire", waitingFor: [1] } },
      3: "down",
      4: "down",
    },
  );
  const nodes = evidence.nodes.map((node) => (node.id === 4 ? { ...node, isLost: true as const } : node));
  expect(rotationReport({ ...evidence, nodes })).toEqual({
    step: "retire",
    waitingFor: [
      { node: 1, host: "127.0.0.1", isDown: false },
      { node: 3, host: "127.0.0.1", isDown: true },
    ],
  });
});
