import { markdownTable } from "../markdown-table.ts";
import { CLUSTER_KEYS } from "./cluster-keys.ts";
import { ENGINE_KEYS } from "./engine-keys.ts";
import { COLLECTOR_KEYS, SYNCTOOL_KEYS } from "./export-keys.ts";
import { IDLE_KEYS } from "./iotdb-keys.ts";
import type { Key } from "./key.ts";
import { type ConfigFile, LIVE_KEYS } from "./schema.ts";
import { SYNC_CLIENT_KEYS } from "./sync-client-keys.ts";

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
  return `# Configuration

A node reads \`conf/ringtide-cluster.properties\` and \`conf/ringtide-engine.properties\`. Each line is \`key=value\`; empty lines and
lines that start with \`#\` are ignored. A flag of the same name overrides the file: \`--key value\`, \`--key=value\` or \`-key value\`.
The node does not start if a key is unknown, repeated or in the wrong file, or has an invalid value. The error names the file and line.

[\`LOAD CONFIGURATION\`](sql.md#load-configuration) reloads the files and flags on the node that receives it. These keys take effect immediately:
${Array.from(LIVE_KEYS, (name) => `\`${name}\``).join(", ")}. The result lists the changed keys and which of them need a restart.
If a file has an error, nothing changes.

The column _must match_ marks keys that need the same value on _all nodes_ (checked when the cluster forms and when a node joins) or on
the _seeds_ (checked only when the cluster forms). A mismatch fails with an error that names the key.

## conf/ringtide-cluster.properties

${TITLES.cluster}

${table(CLUSTER_KEYS)}

## conf/ringtide-engine.properties

${TITLES.engine}

${table(ENGINE_KEYS)}

## conf/ringtide-sync-client.properties

The [sync client](sync.md) reads only this file, which has the same format. Restart the client after a change.

${table(SYNC_CLIENT_KEYS)}

## conf/data_collector.flags

The [export](export.md) collector reads only this file. Its lines are \`--key=value\`.

${table(COLLECTOR_KEYS)}

## conf/synctool.properties

The [export](export.md) SyncTool reads only this file.

${table(SYNCTOOL_KEYS)}

OpenMLDB's other keys are ignored in both files, with one warning each.

## Keys without effect

These keys from the \`iotdb-cluster.properties\` of Apache IoTDB 0.11 to 0.13 are accepted in \`ringtide-cluster.properties\` but
ignored, with one warning each. See [Moving from IoTDB's cluster](iotdb-compatibility.md#moving-from-iotdbs-cluster).

${markdownTable(["key", "IoTDB default", "in Ringtide"], Object.entries(IDLE_KEYS).map(idleRow))}
`;
}

function table(keys: Readonly<Record<string, Key<unknown>>>): string {
  const rows = Object.entries(keys).map(([name, key]) => {
    const initial = key.defaultText === "" ? "(empty)" : `\`${key.defaultText.replaceAll(",", ", ")}\``;
    const agree = key.agree === undefined ? "" : key.agree === "always" ? "all nodes" : "seeds";
    return [`\`${name}\``, initial, key.unit ?? "", key.allowed, agree, `${key.help}${laterText(key)}`];
  });
  return markdownTable(["key", "default", "unit", "allowed", "must match", "meaning"], rows);
}

function idleRow([name, key]: readonly [string, (typeof IDLE_KEYS)[string]]): string[] {
  const refused = key.refused === undefined ? "" : ` (\`${key.refused}\` is rejected)`;
  return [`\`${name}\``, `\`${key.defaultText}\``, `${key.instead}${refused}`];
}
