import { type OperatorCommand, operate, parseAddress } from "@ringtide/client";
import { asRingtideError } from "@ringtide/common";
import { OPERATOR_COMMANDS } from "@ringtide/proto/commands";
import { expect, it } from "vitest";
import type { NodeProcess, Version } from "../robustness/support/node-process.ts";
import { releasedNodes } from "./support/released-nodes.ts";
import { PREVIOUS } from "./support/releases.ts";

interface Request {
  readonly do: string;
}

/** The commands that the previous release does not have. */
const ADDED_SINCE: readonly string[] = ["rotateSecret", "rotation"];
/** A valid value for each field of any command. */
const VALID = {
  node: 1,
  slow: 1,
  forMs: 1,
  replicas: 1,
  bytesPerSecond: 1_000_000,
  id: 1,
  feed: 1,
  lost: [2],
  group: "data(1,0)",
  directory: "data",
  path: "root.a.d",
  storageGroup: "root.a",
  to: "2",
  name: "a",
  file: "16-1.tsfile",
  lossId: "a",
  topics: "a/#",
  topic: "a/b",
  payload: "1",
  settings: ["ignore"],
  sites: [],
  isPaused: false,
  isTrial: true,
  losesOthers: false,
  acceptsLoss: false,
  isAdvanced: false,
  allowsDamaged: false,
  isArchive: false,
  isEmpty: false,
  kind: "verify",
  mode: "FULL",
  destination: "file:///lake",
  refusal: "a",
  token: "a",
  date: "2000-01-01",
  tool: { id: 1, address: "a:1", startedMs: 1, role: "stopped", defaultStore: "file://", destinations: [], tasks: [] },
};
const EXPORT = { do: "createExport", mode: "FULL", path: VALID.path, destination: VALID.destination };
const PROBES = [undefined, null, true, 0, 1, 1.5, 1001, "", "a", [1], ["a"], {}];

/** Returns a valid request, and one for each probe in each of its fields. */
function requestsOf(name: string, parse: (fields: unknown) => object): Request[] {
  // `from` is a node in jobs, and a time elsewhere. The meta group validates dashboards.
  const from = name.endsWith("Job") ? 1 : "1";
  const valid = parse(name === "saveDashboard" ? {} : { ...VALID, from });
  const changed = Object.keys(valid).flatMap((field) => PROBES.map((probe) => ({ ...valid, [field]: probe })));
  return [valid, ...changed].map((fields) => ({ ...fields, do: name }));
}

/** Returns "accepted", or the error code. */
async function outcomeAt({ rpc }: NodeProcess, request: Request): Promise<string> {
  try {
    await operate(parseAddress(rpc), request as OperatorCommand);
    return "accepted";
  } catch (error) {
    const { code } = asRingtideError(error);
    // The request was valid. Whether the previous job has ended depends on timing.
    return code === "JOB_RUNNING" ? "accepted" : code;
  }
}

async function singleNode(version: Version): Promise<NodeProcess> {
  const [node] = (await releasedNodes(PREVIOUS.commit, 1)).nodes as [NodeProcess];
  await node.startAs(version, ["--default_replica_num", "1"]);
  return node;
}

it(`answers valid and malformed operator commands as ${PREVIOUS.number} does`, async () => {
  const nodes = await Promise.all([singleNode("released"), singleNode("today")]);
  const requests = Object.entries(OPERATOR_COMMANDS)
    .filter(([name]) => !ADDED_SINCE.includes(name))
    .flatMap(([name, { parse }]) => requestsOf(name, parse));
  const differences: string[] = [];
  let accepted = 0;
  for (const request of requests) {
    // Otherwise only the first of these requests would find an export.
    if (request.do === "deleteExport") await Promise.all(nodes.map((node) => outcomeAt(node, EXPORT)));
    const [released, current] = await Promise.all(nodes.map((node) => outcomeAt(node, request)));
    if (released !== current) differences.push(`${JSON.stringify(request)}: ${released}, now ${current}`);
    if (released === "accepted") accepted++;
  }
  console.log(`${requests.length} requests, ${accepted} accepted by ${PREVIOUS.number}`);
  expect(differences).toEqual([]);
  expect(accepted).toBeGreaterThan(100);
});
