import type { NodeRecord } from "@ringtide/cluster";
import { shellQuoted } from "@ringtide/common/node";
import type { Problem } from "@ringtide/proto";
import { type BrokenPair, brokenPairs, brokenPairText } from "../health/links.ts";
import { onHost } from "./commands.ts";
import type { Evidence } from "./facts.ts";

/** Reports each pair of running nodes that cannot reach each other. */
export function linkProblems(evidence: Evidence): readonly Problem[] {
  return brokenPairs(evidence.statuses, evidence.earlier).map((pair) => {
    const blocked = blockedLink(pair, evidence);
    if (blocked !== undefined) return blocked;
    const [first, second] = pair.nodes;
    const ends = evidence.nodes.filter(({ id }) => pair.nodes.includes(id));
    const ports = ends.map(({ addresses }) => portsText(addresses));
    return {
      problem: "link-broken",
      text: `${brokenPairText(pair)}: ${directionText(pair)}`,
      advice: `check the cables, routes and firewall rules between the two nodes. They need ${ports.join(", and ")}`,
      commands: ends.map(({ id, addresses }) =>
        onHost(evidence, id === first ? second : first, `ping -c 3 ${shellQuoted(addresses.host)}`),
      ),
    };
  });
}

/** With the IPv4 and ICMP headers, this fills a packet of 1,500 bytes. */
const FULL_PING_BYTES = 1472;

/** Explains a link that carries heartbeats but no other traffic. */
function blockedLink(pair: BrokenPair, evidence: Evidence): Problem | undefined {
  const blocked = pair.links.filter(({ cause }) => cause !== undefined);
  const link = blocked.find(({ cause }) => cause !== "port") ?? blocked[0];
  const target = evidence.nodes.find(({ id }) => id === link?.to)?.addresses;
  if (link === undefined || target === undefined) return undefined;
  const { from, to, cause } = link;
  const host = shellQuoted(target.host);
  if (cause !== "port") {
    const symptom = cause === "mtu" ? "large packets are lost" : "new connections stall during their handshake";
    return {
      problem: "link-broken",
      text: `${brokenPairText(pair)}: heartbeats pass, but ${symptom}`,
      advice:
        "the likely cause is a VPN, tunnel or switch with a smaller MTU than the nodes' interfaces. Lower the MTU of those interfaces, clamp the TCP MSS on the tunnel, or let ICMP's \"fragmentation needed\" messages pass",
      commands: [
        onHost(evidence, from, `ping -c 3 -M do -s ${FULL_PING_BYTES} ${host}`),
        onHost(evidence, from, `tracepath ${host}`),
      ],
    };
  }
  const ports = blocked
    .filter((each) => each.from === from)
    .map(({ port }) => (port === "meta" ? target.metaPort : target.dataPort));
  return {
    problem: "link-broken",
    text: `${brokenPairText(pair)}: node ${from} receives the heartbeats of node ${to}, but cannot connect to its port ${ports.join(" or ")}`,
    advice: `the likely cause is a firewall rule or a route. Node ${from} needs ${portsText(target)}`,
    commands: ports.map((port) => onHost(evidence, from, `nc -vz -w 3 ${host} ${port}`)),
  };
}

function portsText({ host, metaPort, dataPort }: NodeRecord["addresses"]): string {
  return `ports ${metaPort}, ${metaPort + 1}, ${dataPort} and ${dataPort + 1} of ${host}`;
}

function directionText({ nodes, links }: BrokenPair): string {
  const receivers = nodes.filter((node) => links.some(({ to }) => to === node));
  const ports = Array.from(new Set(links.flatMap(({ port }) => port ?? [])));
  const messages = ports.length === 1 ? `messages on the ${ports[0]} port` : "messages";
  if (receivers.length === 2) return `neither receives the other's ${messages}`;
  return `node ${receivers[0]} does not receive the other's ${messages}`;
}
