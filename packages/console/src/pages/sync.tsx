/* The clusters that this one sends its rows to, and those that send to it. */

import type { CopyReport, SourceReport, SyncReport } from "@ringtide/proto";
import type { JSX } from "preact";
import { nodetool, shellWord } from "../ui/commands.ts";
import { useConsole } from "../ui/context.ts";
import { Code } from "../ui/copy.tsx";
import { ageText, bytesText, clockText, counted, sentence } from "../ui/format.ts";
import { Badge, Card, Notice, type Tone } from "../ui/parts.tsx";
import { Table, type TableColumn } from "../ui/table.tsx";

export function lagText(seconds: number | undefined): string {
  if (seconds === undefined) return "unknown";
  return seconds === 0 ? "none" : ageText(1000 * seconds);
}

/** What a sync target or an export will never receive. */
export function Losses({ of }: { readonly of: Pick<CopyReport, "lost" | "missesDeletions"> }): JSX.Element {
  return (
    <>
      {of.lost !== undefined && (
        <small class="loss">
          Points from {of.lost.from} to {of.lost.to} expired before they were sent.
        </small>
      )}
      {of.missesDeletions && <small class="loss">Some deletions were never sent.</small>}
    </>
  );
}

const STATES: Readonly<Record<CopyReport["state"], readonly [string, Tone]>> = {
  complete: ["complete", "good"],
  sends: ["sending", "info"],
  waits: ["waiting for a sync client", "warning"],
  paused: ["paused", "warning"],
};

const contactText = (seconds: number | undefined): string =>
  seconds === undefined ? "unknown" : `${ageText(1000 * seconds)} ago`;

const TARGET_COLUMNS: readonly TableColumn<CopyReport>[] = [
  {
    title: "Target",
    kind: "wide",
    cell: (copy) => (
      <>
        <strong>{copy.name}</strong>
        <small>{[copy.settings.address, copy.settings.targetPath].filter(Boolean).join(" · ")}</small>
        <Losses of={copy} />
        {copy.refused.count > 0 && (
          <small class="loss">The target rejected rows of {counted(copy.refused.count, "series", "series")}.</small>
        )}
        {copy.silentGroups.length > 0 && <small>Not included: {copy.silentGroups.join(", ")}</small>}
      </>
    ),
  },
  { title: "State", cell: ({ state }) => <Badge tone={STATES[state][1]}>{STATES[state][0]}</Badge> },
  { title: "Last contact", kind: "number", cell: ({ secondsSilent }) => contactText(secondsSilent) },
  { title: "To send", kind: "number", cell: ({ bytesBehind }) => bytesText(bytesBehind) },
  { title: "Lag", kind: "number", cell: ({ secondsBehind }) => lagText(secondsBehind) },
];

const SOURCE_COLUMNS: readonly TableColumn<SourceReport>[] = [
  { title: "Source", kind: "wide", cell: ({ clusterName }) => <strong>{clusterName}</strong> },
  { title: "Stored below", cell: ({ targetPath }) => <code class="text">{targetPath}</code> },
  { title: "Receiving", kind: "number", cell: ({ bytesPerSecond }) => `${bytesText(bytesPerSecond)}/s` },
  { title: "Last contact", kind: "number", cell: ({ secondsSilent }) => contactText(secondsSilent) },
  {
    title: "Lag",
    kind: "number",
    cell: ({ secondsBehind }) => (secondsBehind === undefined ? "unknown" : lagText(secondsBehind)),
  },
];

export function Sync({ report: { copies, sources, troubles } }: { readonly report: SyncReport }): JSX.Element {
  const login = useConsole();
  return (
    <Card title="Sync">
      {troubles.map(({ node, centre, text, code, atMs }) => (
        <Notice key={`${node} ${centre}`} tone="bad">
          Node {node} could not send to {centre}
          {atMs !== undefined && ` at ${clockText(atMs, login.zone)}`}. {sentence(text)} <code>{code}</code>
        </Notice>
      ))}
      {copies.length > 0 && <Table label="Sync targets" columns={TARGET_COLUMNS} rows={copies} />}
      {copies
        .filter(({ state }) => state === "paused")
        .map(({ id, name }) => (
          <Code key={id} text={nodetool(login, `sync --resume ${shellWord(name)}`)} />
        ))}
      {sources.length > 0 && <Table label="Sync sources" columns={SOURCE_COLUMNS} rows={sources} />}
      {copies.length + sources.length + troubles.length === 0 && (
        <>
          <p class="muted">None. To send all rows to a central cluster, run this next to each node:</p>
          <Code text="sbin/start-sync-client.sh --server_ip CENTRAL_HOST --target_path root.site:s01" />
        </>
      )}
    </Card>
  );
}
