import type { Mutation } from "../mutation.ts";

const CLUSTER = "packages/cluster/src";

export const AVAILABILITY_MUTATIONS: readonly Mutation[] = [
  {
    name: "success-leaves-no-hint",
    file: `${CLUSTER}/coordinator/leaders.ts`,
    pattern: "if (this.leaderOf(group) !== leader) this.#hints.set(group, leader);",
    replacement: "",
    what: "a coordinator forgets the node that has served its request",
    scenario: "availability",
  },
  {
    name: "distinct-sites-are-counted",
    file: `${CLUSTER}/tasks/replica-layout.ts`,
    pattern: "if (member.site === node.site) inSite++;",
    replacement: "if (member.site === node.site) inSite = 1;",
    what: "placement counts distinct sites, so 3 + 1 + 1 replicas are as good as 2 + 2 + 1",
    scenario: "availability",
  },
  {
    name: "silence-reports-a-known-outcome",
    file: `${CLUSTER}/transport/forwarder.ts`,
    pattern: 'this.#failSome("NET_TIMEOUT",',
    replacement: 'this.#failSome("NET_UNREACHABLE",',
    what: "a write that was sent to a silent leader counts as having had no effect",
    scenario: "availability",
  },
  {
    name: "library-retries-under-a-new-number",
    file: "packages/client/src/session.ts",
    pattern: "this.#statement(link, sql, options, sequence,",
    replacement: "this.#statement(link, sql, options, sequence && retry ? this.#sequences.next() : sequence,",
    what: "the client library gives the retry of a statement a new sequence number",
    scenario: "availability",
  },
  {
    name: "only-one-direction-counts",
    file: `${CLUSTER}/health/links.ts`,
    pattern: "if (link.reportedSinceMs === undefined) return this.#unheardMs(node, port);",
    replacement: "return this.#unheardMs(node, port);",
    what: "a node that hears a peer ignores that the peer does not hear it",
    scenario: "availability",
  },
  {
    name: "leadership-returns-across-a-broken-link",
    file: `${CLUSTER}/group/leadership.ts`,
    pattern: "return peers.links.brokenCountOf(node, portOf(raft.group));",
    replacement: "return node === this.#parts.self ? peers.links.brokenCountOf(node, portOf(raft.group)) : 0;",
    what: "a leader hands over to the preferred leader although that one has a broken link",
    scenario: "availability",
  },
  {
    name: "dead-node-breaks-links",
    file: `${CLUSTER}/health/links.ts`,
    pattern: "!isReached && this.#isReachedByThird(peer, port)",
    replacement: "!isReached",
    what: "the links to a node that is down count as broken",
    scenario: "availability",
  },
  {
    name: "slow-without-comparison",
    file: `${CLUSTER}/health/node-speed.ts`,
    pattern: "othersMs === undefined || ms <= TIMES_SLOWER * othersMs",
    replacement: "othersMs === undefined",
    what: "a node counts as slow although all others are as slow",
    scenario: "availability",
  },
  {
    name: "doctor-ignores-broken-links",
    file: "packages/server/src/health/replication.ts",
    pattern: "const broken = brokenPairs(facts.statuses);",
    replacement: "const broken: BrokenPair[] = [];",
    what: "doctor says that a node may fail although the other two cannot reach each other",
    scenario: "availability",
  },
];
