import { fetchStatus, operate } from "@ringtide/client";
import type { Address } from "@ringtide/common";
import type { Call, Command } from "./command.ts";
import { numberIn, textIn } from "./values.ts";

export const transferLeader: Command = {
  usage: "transfer-leader <group> <node>",
  describe: "make a node the leader and preferred leader of a group, such as 'data(1,0)'",
  run: async (call) => {
    const { address, access, args } = call;
    const group = textIn(args, "group") ?? "";
    const node = numberIn(args, "node");
    // Only its leader can transfer the meta group. For a data group, any node can change the preferred leader.
    const asked = group === "meta" ? await leaderAddress(call, group) : address;
    const { changed } = await operate(asked, { do: "lead", group, node }, access);
    const isLeader = await untilLeads(call, group, node);
    const text = isLeader
      ? `node ${node} leads ${group}`
      : `node ${node} does not lead ${group} yet: it must be healthy and caught up`;
    return { json: { group, node, changed, isLeader }, text, isBad: !isLeader };
  },
};

const WAIT_MS = 15_000;
const LOOK_MS = 250;

async function leaderOf({ address, access }: Call, name: string) {
  const { nodes, groups } = await fetchStatus(address, access);
  const leader = groups.find(({ group }) => group === name)?.leader;
  return nodes.find(({ node }) => node === leader);
}

/** Returns the address of the group's leader, or of the contacted node if there is no leader. */
async function leaderAddress(call: Call, group: string): Promise<Address> {
  const leader = await leaderOf(call, group);
  return leader === undefined ? call.address : { host: leader.host, port: leader.clientPort };
}

async function untilLeads(call: Call, group: string, node: number): Promise<boolean> {
  const endMs = performance.now() + WAIT_MS;
  while (performance.now() < endMs) {
    if ((await leaderOf(call, group))?.node === node) return true;
    await new Promise((done) => setTimeout(done, LOOK_MS));
  }
  return false;
}
