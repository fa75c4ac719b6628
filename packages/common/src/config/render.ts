import { markdownTable } from "../markdown-table.ts";
import { CLUSTER_KEYS } from "./cluster-keys.ts";
import { ENGINE_KEYS } from "./engine-keys.ts";
import { COLLECTOR_KEYS, SYNCTOOL_KEYS } from "./export-keys.ts";
import { IDLE_KEYS } from "./iotdb-keys.ts";
import type { Key } from "./key.ts";
import { type ConfigFile, LIVE_KEYS } from "./schema.ts";
import { SYNC_CLIENT_KEYS } from "./sync-client-keys.ts";

/** The files that are shipped. The first two are a node's. */
type ShippedFile = ConfigFile | "sync-client" | "collector" | "synctool";

const TITLES: Readonly<Record<ShippedFile, string>> = {
  cluster: "What the nodes of a cluster know of each other, and how they replicate.",
  engine: "What one node does with its disks, its memory and its doors.",
  "sync-client": "What start-sync-client.sh sends to another cluster (docs/sync.md).",
  collector: "Where start-data-collector.sh gives the rows of this machine's nodes to exports (docs/export.md).",
  synctool: "Where and how often start-synctool.sh writes the tables of exports (docs/export.md).",
};

const KEYS_OF: Readonly<Record<ShippedFile, Readonly<Record<string, Key<unknown>>>>> = {
  cluster: CLUSTER_KEYS,
  engine: ENGINE_KEYS,
  "sync-client": SYNC_CLIENT_KEYS,
  collector: COLLECTOR_KEYS,
  synctool: SYNCTOOL_KEYS,
};

/** The shipped properties file. It has every key with its description and default. */
export function renderProperties(file: ShippedFile): string {
  const dashes = file === "collector" ? "--" : "";
  const parts = [
    `# ${TITLES[file]}`,
    `# Lines are ${dashes}key=value. All values here are the defaults: a key that is left out has them too.`,
    "# A flag of the same name overrides it: --key value. The keys are explained in docs/configuration.md.",
  ].join("\n");
  const keys = Object.entries(KEYS_OF[file]).map(([name, key]) => {
    const facts = [key.unit, key.allowed, agreeText(key)].filter((fact) => fact !== undefined && fact !== "");
    return `# ${key.help}${laterText(key)}\n# (${facts.join("; ")})\n${dashes}${name}=${key.defaultText}`;
  });
  return `${[parts, ...keys].join("\n\n")}\n`;
}

function laterText({ later, reserved }: Key<unknown>): string {
  if (later !== undefined) return ` Only the default in this version: ${later}.`;
  return reserved === undefined ? "" : ` No effect in this version: ${reserved}.`;
}

function agreeText({ agree }: Key<unknown>): string {
  if (agree === undefined) return "";
  return agree === "always" ? "the same on every node" : "the same on every seed";
}

/** The manual page of the configuration, in Markdown. */
export function renderConfigDocs(): string {
  return `# Configuration

A node reads two files in its configuration directory, \`conf/ringtide-cluster.properties\` and \`conf/ringtide-engine.properties\`. Lines
are \`key=value\`; lines that begin with \`#\` and empty lines are skipped. A flag of the same name overrides a file: \`--key value\`,
\`--key=value\` or \`-key value\`. A key that does not exist, stands twice, stands in the wrong file or has a value that is not allowed
keeps the node from starting, with a message that names file and line.

The statement \`LOAD CONFIGURATION\` has the node that is asked read files and flags again while it runs. These keys change at once:
${Array.from(LIVE_KEYS, (name) => `\`${name}\``).join(", ")}. It answers with the keys whose values differ from those with
which the node runs, and says which of them need a restart. A mistake in a file is refused, and nothing changes.

Keys marked _all nodes_ must have the same value on every node: this is checked when the cluster forms and when a node joins, and
the key that differs is named. _Seeds_ must agree when the cluster forms only.

## conf/ringtide-cluster.properties

${TITLES.cluster}

${table(CLUSTER_KEYS)}

## conf/ringtide-engine.properties

${TITLES.engine}

${table(ENGINE_KEYS)}

## conf/ringtide-sync-client.properties

The program that sends rows to another cluster ([sync.md](sync.md)) reads this file alone, in the same form. It needs a restart
after a change.

${table(SYNC_CLIENT_KEYS)}

## conf/data_collector.flags

The collector of [exports](export.md) reads this file alone. Its lines are \`--key=value\`.

${table(COLLECTOR_KEYS)}

## conf/synctool.properties

The SyncTool of [exports](export.md) reads this file alone.

${table(SYNCTOOL_KEYS)}

In both files, the other keys that OpenMLDB has there cause one warning each, and change nothing.

## Keys without effect

An \`iotdb-cluster.properties\` of Apache IoTDB 0.11 to 0.13 has these keys. They are accepted in
\`ringtide-cluster.properties\`, with one warning each, and change nothing here.
[Moving from IoTDB's cluster](iotdb-compatibility.md#moving-from-iotdbs-cluster) has the rest.

${markdownTable(["key", "default there", "here"], Object.entries(IDLE_KEYS).map(idleRow))}
`;
}

function table(keys: Readonly<Record<string, Key<unknown>>>): string {
  const rows = Object.entries(keys).map(([name, key]) => {
    const initial = key.defaultText === "" ? "(empty)" : `\`${key.defaultText.replaceAll(",", ", ")}\``;
    const agree = key.agree === undefined ? "" : key.agree === "always" ? "all nodes" : "seeds";
    return [`\`${name}\``, initial, key.unit ?? "", key.allowed, agree, `${key.help}${laterText(key)}`];
  });
  return markdownTable(["key", "default", "unit", "allowed", "agree", "meaning"], rows);
}

function idleRow([name, key]: readonly [string, (typeof IDLE_KEYS)[string]]): string[] {
  const refused = key.refused === undefined ? "" : ` (\`${key.refused}\` is refused)`;
  return [`\`${name}\``, `\`${key.defaultText}\``, `${key.instead}${refused}`];
}
