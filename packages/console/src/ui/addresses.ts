import type { ConsoleAddresses, ConsoleLogin, ConsolePort } from "@ringtide/proto";

export interface Address extends Pick<ConsoleAddresses, "node" | "state"> {
  /** With brackets if it is an IPv6 address. */
  readonly host: string;
  readonly port: number;
}

const LOCAL = /^(localhost|127\..*|0\.0\.0\.0|::1?)$/;

const RANKS = { up: 0, leaving: 1, down: 2 };

/** Returns the addresses of one kind of port on all nodes that have it open, the best to use first. */
export function addressesOf({ nodes, node: own }: ConsoleLogin, kind: ConsolePort): readonly Address[] {
  return nodes
    .toSorted((a, b) => RANKS[a.state] - RANKS[b.state] || Number(b.node === own) - Number(a.node === own))
    .flatMap(({ node, state, ports }) => {
      const address = ports[kind];
      if (address === undefined) return [];
      const { host, port } = address;
      // Such a name means the serving node's machine, which the browser knows by the name in its address bar.
      return {
        node,
        state,
        port,
        host: LOCAL.test(host) ? location.hostname : host.includes(":") ? `[${host}]` : host,
      };
    });
}

export function httpUrl({ tlsPorts }: ConsoleLogin, kind: ConsolePort, { host, port }: Address): string {
  return `${tlsPorts.includes(kind) ? "https" : "http"}://${host}:${port}`;
}
