import type { Peer } from "./peer.ts";

export interface Installed<P extends Peer> {
  readonly peer: P;
  readonly version: string;
}

/** Parses and validates the comma-separated value of `--peers`. Undefined means all peers. */
export function chosenNames(peers: readonly Peer[], list: string | undefined): readonly string[] {
  const known = peers.map(({ name }) => name);
  const chosen = list?.split(",") ?? known;
  const unknown = chosen.filter((name) => !known.includes(name));
  if (unknown.length > 0) throw new Error(`--peers: "${unknown.join()}" is not one of ${known.join(", ")}`);
  return chosen;
}

/** Returns the installed peers, and prints installation instructions for the others. */
export function findInstalled<P extends Peer>(peers: readonly P[]): Installed<P>[] {
  return peers.flatMap((peer) => {
    const version = peer.version();
    if (version !== undefined) return [{ peer, version }];
    console.error(`NOT COMPARED: ${peer.title} is not installed. To install it: ${peer.install}`);
    return [];
  });
}
