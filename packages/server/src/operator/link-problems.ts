import { quoted } from "@ringtide/program";
import type { Problem } from "@ringtide/proto";
import { type BrokenPair, brokenPairs, brokenPairText } from "../health/links.ts";
import { onHost } from "./commands.ts";
import type { Evidence } from "./facts.ts";

/** Reports each pair of running nodes that cannot reach each other. */
export function linkProblems(evidence: Evidence): readonly Problem[] {
  return brokenPairs(evidence.statuses, evidence.earlier).map((pair) => {
    const [first, second] = pair.nodes;
    const ends = evidence.nodes.filter(({ id }) => pair.nodes.includes(id));
    const ports = ends.map(
      ({ addresses: { host, metaPort, dataPort } }) =>
        `ports ${metaPort}, ${metaPort + 1}, ${dataPort} and ${dataPort + 1} of ${host}`,
    );
    return {
      problem: "link-broken",
      text: `${brokenPairText(pair)}: ${directionText(pair)}`,
      advice: `check the cables, routes and firewall rules between the two nodes. They need ${ports.join(", and ")}`,
      commands: ends.map(({ id, addresses }) =>
        onHost(evidence, id === first ? second : first, `ping -c 3 ${quoted(addresses.host)}`),
      ),
    };
  });
}

function directionText({ nodes, links }: BrokenPair): string {
  const receivers = nodes.filter((node) => links.some(({ to }) => to === node));
  const ports = Array.from(new Set(links.flatMap(({ port }) => port ?? [])));
  const messages = ports.length === 1 ? `messages on the ${ports[0]} port` : "messages";
  if (receivers.length === 2) return `neither receives the other's ${messages}`;
  return `node ${receivers[0]} does not receive the other's ${messages}`;
}
