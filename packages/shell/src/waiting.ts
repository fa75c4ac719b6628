import { type AskOptions, fetchStatus, parseAddress, type StatusReport } from "@ringtide/client";
import { listed } from "@ringtide/common";

const FIRST_LOOK_MS = 3000;
const MAX_NAMES = 4;

/**
 * Explains a slow statement. After 3 s, and then at growing intervals, checks whether a group has lost its majority,
 * and reports that once. Returns a function that stops the checks.
 */
export function explainWait(nodes: readonly string[], access: AskOptions, say: (text: string) => void): () => void {
  let timer: NodeJS.Timeout | undefined;
  let isOver = false;
  const lookIn = (delayMs: number) => {
    timer = setTimeout(() => {
      void reasonToWait(nodes, access).then((reason) => {
        if (isOver) return;
        if (reason === undefined) lookIn(delayMs * 2);
        else say(`${reason}; still trying\n`);
      });
    }, delayMs);
  };
  lookIn(FIRST_LOOK_MS);
  return () => {
    isOver = true;
    clearTimeout(timer);
  };
}

async function reasonToWait(nodes: readonly string[], access: AskOptions): Promise<string | undefined> {
  try {
    return missingMajority(await Promise.any(nodes.map((node) => fetchStatus(parseAddress(node), access))));
  } catch {
    return `no node responds at ${listed(nodes, MAX_NAMES)}`; // this is the reason for the wait
  }
}

/** Describes the groups without a majority and their missing nodes. Returns undefined if there are none. */
export function missingMajority({ groups, nodes }: Pick<StatusReport, "groups" | "nodes">): string | undefined {
  const stuck = groups
    .map(({ group, replicas }) => ({ group, replicas: replicas.filter(({ isLearner }) => isLearner !== true) }))
    .filter(({ replicas }) => replicas.filter(({ alive }) => alive).length * 2 <= replicas.length);
  if (stuck.length === 0) return undefined;
  const silent = new Set(
    stuck.flatMap(({ replicas }) => replicas.filter(({ alive }) => !alive).map(({ node }) => node)),
  );
  const missing = nodes
    .filter(({ node }) => silent.has(node))
    .map(({ node, host, clientPort }) => `node ${node} (${host}:${clientPort})`);
  const names = stuck.map(({ group }) => group);
  return `no majority for ${listed(names, MAX_NAMES)}: no response from ${listed(missing, MAX_NAMES)}`;
}
