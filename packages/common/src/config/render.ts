import { helpAsMarkdown } from "../help-markdown.ts";
import { CLUSTER_KEYS } from "./cluster-keys.ts";
import { ENGINE_KEYS } from "./engine-keys.ts";
import { COLLECTOR_KEYS, SYNCTOOL_KEYS } from "./export-keys.ts";
import { IDLE_KEYS } from "./iotdb-keys.ts";
import type { Key } from "./key.ts";
import { type ConfigFile, KEYS, LIVE_KEYS } from "./schema.ts";
import { SUBJECTS, type Subject } from "./subjects.ts";
import { CALLER_KEYS, SYNC_CLIENT_KEYS } from "./sync-client-keys.ts";

/** The shipped configuration files. `ConfigFile` covers the two that a node reads. */
type ShippedFile = ConfigFile | "sync-client" | "collector" | "synctool";

const TITLES: Readonly<Record<ShippedFile, string>> = {
  cluster: "Cluster membership, replication and access control.",
  engine: "Storage, memory, ports and timeouts of one node.",
  "sync-client": "Settings of start-sync-client.sh, which sends rows to another cluster (docs/sync.md).",
  collector:
    "Settings of start-data-collector.sh, which serves the rows of this machine's nodes to exports (docs/export.md).",
  synctool: "Settings of start-synctool.sh, which writes exported tables (docs/export.md).",
};

const KEYS_OF: Readonly<Record<ShippedFile, Readonly<Record<string, Key<unknown>>>>> = {
  cluster: CLUSTER_KEYS,
  engine: ENGINE_KEYS,
  "sync-client": SYNC_CLIENT_KEYS,
  collector: COLLECTOR_KEYS,
  synctool: SYNCTOOL_KEYS,
};

/** Renders a shipped configuration file: every key with its description and default. */
export function renderProperties(file: ShippedFile): string {
  const dashes = file === "collector" ? "--" : "";
  const parts = [
    `# ${TITLES[file]}`,
    `# Lines are ${dashes}key=value. The values shown are the defaults, which also apply to omitted keys.`,
    "# A flag of the same name overrides a line: --key value. See docs/configuration.md.",
  ].join("\n");
  const keys = Object.entries(KEYS_OF[file]).map(([name, key]) => {
    const facts = [key.unit, key.allowed, agreeText(key)].filter((fact) => fact !== undefined && fact !== "");
    return `# ${key.help}${laterText(key)}\n# (${facts.join("; ")})\n${dashes}${name}=${key.defaultText}`;
  });
  return `${[parts, ...keys].join("\n\n")}\n`;
}

function laterText({ later, reserved }: Key<unknown>): string {
  if (later !== undefined) return ` This version accepts only the default: ${later}.`;
  return reserved === undefined ? "" : ` No effect in this version: ${reserved}.`;
}

function agreeText({ agree }: Key<unknown>): string {
  if (agree === undefined) return "";
  return agree === "always" ? "must match on all nodes" : "must match on all seeds";
}

/** Renders docs/configuration.md. */
export function renderConfigDocs(): string {
  const unused = Array.from(KEYS).filter(([, key]) => laterText(key) !== "");
  return `# Configuration

A node reads \`key=value\` lines from \`ringtide-cluster.properties\` and \`ringtide-engine.properties\`. Values may have quotes and a
\`# comment\`, except \`internal_secret\` and \`proxy\`, which are literal. Paths with \`~\` or variables are refused; single quotes make
them literal. A flag overrides the file: \`--key value\`, \`--key=value\` or \`-key value\`. The node does not start if a key is unknown,
repeated, invalid or in the wrong file. The [shipped files](../conf) give each key's allowed range.

A change needs a restart, except that [\`LOAD CONFIGURATION\`](sql.md#load-configuration) applies _reloadable_ keys if both files
are valid. A key without a listed default is empty. Lists are comma-separated. Keys that _must match_ are checked when the cluster
forms, and those for all nodes also when a node joins.

${SUBJECTS.map(subjectSection).join("\n\n")}

## Sync client

The [sync client](sync.md) reads only \`ringtide-sync-client.properties\`.

${programList(SYNC_CLIENT_KEYS)}

## Export collector

The [collector](export.md#continuous-export) reads only \`data_collector.flags\`, whose lines are \`--key=value\`.

${programList(COLLECTOR_KEYS)}

## SyncTool

The [SyncTool](export.md#continuous-export) reads only \`synctool.properties\`. It takes these keys of the sync client:
${nameList(Object.keys(CALLER_KEYS))}. Its own keys are:

${programList(SYNCTOOL_KEYS, Object.keys(CALLER_KEYS))}

## Keys without effect

${unused.map(([name, key]) => `- \`${name}\`:${laterText(key)}`).join("\n")}

These keys of [IoTDB's cluster](iotdb-compatibility.md#moving-from-iotdbs-cluster) are ignored in \`ringtide-cluster.properties\`, with a
warning that says what Ringtide does instead: ${nameList(Object.keys(IDLE_KEYS))}.
\`is_enable_raft_log_persistence=false\` is rejected. The collector and the SyncTool ignore OpenMLDB's other keys, with a warning.
`;
}

function nameList(names: readonly string[]): string {
  return names.map((name) => `\`${name}\``).join(", ");
}

function subjectSection({ title, introduction, keys }: Subject): string {
  const parts = [`## ${title}`];
  if (introduction !== undefined) parts.push(introduction);
  for (const file of ["cluster", "engine"] as const) {
    const items = keys.flatMap((name) => {
      const key = KEYS_OF[file][name];
      return key === undefined ? [] : [listItem(name, key, LIVE_KEYS.has(name))];
    });
    if (items.length > 0) parts.push(`In \`ringtide-${file}.properties\`:`, items.join("\n"));
  }
  return parts.join("\n\n");
}

function programList(keys: Readonly<Record<string, Key<unknown>>>, omitted: readonly string[] = []): string {
  return Object.entries(keys)
    .filter(([name]) => !omitted.includes(name))
    .map(([name, key]) => listItem(name, key, false))
    .join("\n");
}

function listItem(name: string, key: Key<unknown>, isReloadable: boolean): string {
  const facts: string[] = [];
  if (key.defaultText !== "") facts.push(`default \`${key.defaultText}\``);
  if (key.type === "choice") facts.push(key.allowed);
  // Wider ranges only exclude absurd values, and ports are obvious.
  const [range] = /-?[\d.]+ to \d{1,5}$/.exec(key.allowed) ?? [];
  if (range !== undefined && !name.endsWith("port")) facts.push(range);
  if (key.agree !== undefined) facts.push(agreeText(key));
  if (isReloadable) facts.push("reloadable");
  const remark = facts.length === 0 ? "" : ` (${facts.join("; ")})`;
  return `- **\`${name}\`**${remark}: ${helpAsMarkdown(key.help)}`;
}
