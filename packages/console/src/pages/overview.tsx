/* The page that says whether all is well: problems first, then the last hour, then the size of the data. */

import type {
  ConsoleCluster,
  ConsoleHistory,
  Problem,
  Remark,
  SiteReport,
  StorageGroupUsage,
  UsageReport,
} from "@ringtide/proto";
import type { JSX } from "preact";
import { useEffect, useMemo, useState } from "preact/hooks";
import { report } from "../api/calls.ts";
import { usePoll } from "../api/poll.ts";
import { Chart } from "../plot/chart.tsx";
import { useConsole } from "../ui/context.ts";
import { Code } from "../ui/copy.tsx";
import { bytesText, counted, countText, durationText, nodesText, sentence, shortText } from "../ui/format.ts";
import { Card, Empty, Loaded, Notes, Notice } from "../ui/parts.tsx";
import { href } from "../ui/route.ts";
import { Table, type TableColumn } from "../ui/table.tsx";
import { FiringSummary } from "./firing-alerts.tsx";

/** The problems that affect reads, writes or stored data now. They come first, in red. */
const URGENT =
  /^(node-(down|stale)|certificate-(expired|not-yet-valid|rejected)|open-file-limit|no-leader|link-broken|disk-(full|hangs|share)|series-limit|replica-(stopped|out)|repair-blocked|files-damaged|state-differs)$/;

const NAMED_GROUPS = 8;
const GIB = 2 ** 30;
/** The charts of a cluster that has just started show less than an hour, but at least this many steps. */
const MIN_STEPS = 30;

export function OverviewPage(): JSX.Element {
  const { alerts } = useConsole();
  const cluster = usePoll((signal) => report("cluster", signal), 3000);
  // The first sample of a new cluster should not have to wait for the next step too.
  const [isNew, setNew] = useState(false);
  const history = usePoll((signal) => report("history", signal), isNew ? 2000 : 10_000);
  useEffect(() => setNew(history.data?.diskFreeBytes.every((bytes) => bytes === null) ?? false), [history.data]);
  const usage = usePoll((signal) => report("usage", signal), 15_000);
  return (
    <>
      {alerts.isAnyFiring && <FiringSummary />}
      <Loaded of={cluster}>{(data) => <Health cluster={data} />}</Loaded>
      <Remarks remarks={cluster.data?.remarks ?? []} />
      {cluster.data?.sites && <Sites sites={cluster.data.sites} />}
      <Loaded of={history}>{(data) => <LastHour history={data} atMs={history.atMs ?? 0} />}</Loaded>
      <Card title="Databases" aside="Points and sizes are estimates, for one replica">
        <Loaded of={usage}>{(data) => <Usage usage={data} />}</Loaded>
      </Card>
    </>
  );
}

function Sites({ sites }: { readonly sites: readonly SiteReport[] }): JSX.Element {
  const survivesAny = sites.every(({ wouldStop }) => wouldStop.length === 0);
  return (
    <Card
      title="Sites"
      aside={survivesAny ? "Writes survive the loss of any one site" : "The loss of a site can stop writes"}
    >
      {sites.map(({ site, nodes, wouldStop }) => (
        <p key={site}>
          <strong>{site}</strong> ({nodesText(nodes)}): {lossText(wouldStop)}
        </p>
      ))}
    </Card>
  );
}

function lossText(groups: readonly string[]): string {
  if (groups.length === 0) return "writes survive its loss";
  const more = groups.length > NAMED_GROUPS ? ` and ${groups.length - NAMED_GROUPS} more` : "";
  return `its loss would stop ${groups.slice(0, NAMED_GROUPS).join(", ")}${more}`;
}

function toleranceText(tolerableFailures: number): string {
  if (tolerableFailures === 0) return "The loss of a node can stop writes.";
  return `Writes survive the loss of ${counted(tolerableFailures, "node")}.`;
}

function Health({ cluster }: { readonly cluster: ConsoleCluster }): JSX.Element {
  const { problems, nodes, replicas, tolerableFailures } = cluster;
  const isUnderReplicated = problems.some(({ problem }) => problem === "under-replicated");
  const up = nodes.filter(({ state }) => state !== "down").length;
  const summary = (
    <>
      <a href={href("cluster")}>
        {up} of {counted(nodes.length, "node")} up
      </a>
      , {counted(replicas, "replica")} {isUnderReplicated ? "configured" : "of all data"}.{" "}
      <strong>{toleranceText(tolerableFailures)}</strong>
    </>
  );
  if (problems.length === 0)
    return (
      <Notice tone="good">
        <strong>No problems.</strong> {summary}
      </Notice>
    );
  const isUrgent = ({ problem }: Problem): boolean => URGENT.test(problem);
  // Without a majority, that one problem names all nodes to start.
  const rankOf = (each: Problem): number => (each.problem === "no-leader" ? 2 : Number(isUrgent(each)));
  return (
    <Card title={counted(problems.length, "problem")} aside={summary}>
      {problems
        .toSorted((a, b) => rankOf(b) - rankOf(a))
        .map((each, at) => (
          <Notice key={`${each.problem} ${at}`} tone={isUrgent(each) ? "bad" : "warning"}>
            <p>
              <strong>{sentence(each.text)}</strong> <code class="muted">{each.problem}</code>
            </p>
            <Advice finding={each.problem} advice={each.advice} />
            {each.commands?.map((command) => (
              <Code key={command} text={command} />
            ))}
          </Notice>
        ))}
    </Card>
  );
}

function Advice({ finding, advice }: { readonly finding: string; readonly advice: string }): JSX.Element {
  return (
    <p>
      {sentence(advice)} {finding.startsWith("alert-") && <a href={href("alerts")}>Show the rules</a>}
    </p>
  );
}

function Remarks({ remarks }: { readonly remarks: readonly Remark[] }): JSX.Element | null {
  if (remarks.length === 0) return null;
  return (
    <Card title={counted(remarks.length, "note")}>
      {remarks.map(({ remark, text, advice, fix }, at) => (
        <Notice key={`${remark} ${at}`} tone="info">
          <p>
            <strong>{sentence(text)}</strong> <code class="muted">{remark}</code>
          </p>
          <Advice finding={remark} advice={advice} />
          {fix !== undefined && <Code text={fix} />}
        </Notice>
      ))}
    </Card>
  );
}

interface Figure {
  readonly title: string;
  readonly unit: string;
  readonly format: (value: number) => string;
  readonly lines: readonly { readonly label: string; readonly values: readonly (number | null)[] }[];
}

function figuresOf(history: ConsoleHistory, first: number): readonly Figure[] {
  const figure = (title: string, unit: string, format: Figure["format"], values: readonly (number | null)[]) => ({
    ...{ title, unit, format },
    lines: [{ label: title, values: values.slice(first) }],
  });
  return [
    figure("Writes", "rows per second", shortText, history.rowsPerSecond),
    figure("Queries", "per second", shortText, history.queriesPerSecond),
    {
      title: "Latency",
      unit: "99th percentile on the slowest node",
      format: durationText,
      lines: [
        { label: "writes", values: history.writeLatencyMs.slice(first) },
        { label: "queries", values: history.queryLatencyMs.slice(first) },
      ],
    },
    // In GiB, so that the marks of the axis are round in the unit that is shown.
    figure(
      "Free disk space",
      "on the node with the least",
      (gib) => bytesText(gib * GIB),
      history.diskFreeBytes.map((bytes) => bytes && bytes / GIB),
    ),
  ];
}

function LastHour({ history, atMs }: { readonly history: ConsoleHistory; readonly atMs: number }): JSX.Element {
  const { stepMs, ageMs, missingNodes, rowsPerSecond: steps } = history;
  // The overview is rendered again every few seconds, and the charts need not be.
  const charts = useMemo(() => {
    const sampled = steps.findIndex((rows, at) => rows !== null || at >= steps.length - MIN_STEPS);
    const times = steps.map((_, at) => atMs - ageMs - (steps.length - 1 - at) * stepMs).slice(sampled);
    return figuresOf(history, sampled).map(({ title, unit, format, lines }) => (
      <Card key={title} title={title} aside={unit}>
        <p class="figure">
          {lines.map(({ label, values }) => {
            const last = values.at(-1) ?? null;
            return (
              <span key={label}>
                {last === null ? "–" : format(last)} {lines.length > 1 && <small>{label}</small>}
              </span>
            );
          })}
        </p>
        <Chart label={`${title} in the last hour`} {...{ times, lines, format }} height={120} isCompact />
      </Card>
    ));
  }, [history]);
  return (
    <>
      {missingNodes.length > 0 && <Notice tone="info">The charts do not include {nodesText(missingNodes)}.</Notice>}
      <div class="columns">{charts}</div>
    </>
  );
}

function Usage({ usage: { storageGroups, notes } }: { readonly usage: UsageReport }): JSX.Element {
  const total = storageGroups.reduce((sum, { bytes }) => sum + bytes, 0);
  const columns: readonly TableColumn<StorageGroupUsage>[] = [
    { title: "Database", kind: "wide", cell: ({ storageGroup }) => <code>{storageGroup}</code> },
    { title: "Devices", kind: "number", cell: ({ devices }) => countText(devices) },
    { title: "Series", kind: "number", cell: ({ series }) => countText(series) },
    { title: "Points", kind: "number", cell: ({ points }) => countText(points) },
    { title: "Not yet flushed", kind: "number", cell: ({ unflushedPoints }) => countText(unflushedPoints) },
    {
      title: "Disk",
      kind: "number",
      cell: ({ bytes }) => (
        <>
          {bytesText(bytes)}
          <span class="share" style={{ "--share": total === 0 ? 0 : bytes / total }} />
        </>
      ),
    },
  ];
  return (
    <>
      <Notes notes={notes} />
      {storageGroups.length > 0 ? (
        <Table label="Databases" columns={columns} rows={storageGroups} />
      ) : (
        notes.length === 0 && (
          <Empty icon="database" title="No data yet">
            <a href={href("connect")}>Connect a program</a>
          </Empty>
        )
      )}
    </>
  );
}
