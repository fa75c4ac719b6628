/* The firing alerts, for the Overview and the Alerts page, and what other lists of alerts share with them. */

import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import { type Polled, usePoll } from "../api/poll.ts";
import { querySql, type TextRow, textRows } from "../api/sql.ts";
import { useConsole } from "../ui/context.ts";
import { clockText, compareNames, counted, roundedNumbers } from "../ui/format.ts";
import { Badge, Card, Loaded, Notes } from "../ui/parts.tsx";
import { href } from "../ui/route.ts";
import { Table, type TableColumn } from "../ui/table.tsx";

export interface AlertList {
  readonly rows: readonly TextRow[];
  /** They name the rules whose devices the user may not read, and say if the list is incomplete or may be outdated. */
  readonly notes: readonly string[];
}

/** Without a majority, the pages still show what the serving node knows. */
const PARAMETERS = { consistency: "weak", zone: "UTC" };
const INTERVAL_MS = 3000;
const OVERVIEW_ROWS = 5;

/** Polls a SHOW statement on alerts. */
export function useAlertList(sql: string): Polled<AlertList> {
  return usePoll(async (signal) => {
    const result = await querySql(sql, { signal, parameters: PARAMETERS });
    return { rows: textRows(result), notes: result.notes };
  }, INTERVAL_MS);
}

export const INSTANCE_COLUMN: TableColumn<TextRow> = {
  title: "Device or tags",
  kind: "wide",
  cell: (row) => <code>{row("instance")}</code>,
};

export function instanceKey(row: TextRow): string {
  return JSON.stringify([row("name"), row("instance")]);
}

export function compareInstances(a: TextRow, b: TextRow): number {
  return compareNames(a("name"), b("name")) || compareNames(a("instance"), b("instance"));
}

export function valuesColumn(title: string): TableColumn<TextRow> {
  return { title, kind: "wide", cell: (row) => <code>{roundedNumbers(row("values"))}</code> };
}

export function timeColumn(title: string, column: string, zone: string): TableColumn<TextRow> {
  return { title, cell: (row) => clockText(Date.parse(row(column)), zone) };
}

interface FiringTableProps {
  readonly list: AlertList;
  readonly limit?: number;
  readonly lastColumn?: TableColumn<TextRow>;
}

/** Lists the newest first. */
export function FiringTable({ list: { rows, notes }, limit, lastColumn }: FiringTableProps): JSX.Element {
  const { zone } = useConsole();
  const name = (row: TextRow): JSX.Element => (
    <>
      <Badge tone="bad">{row("name")}</Badge>
      {row("paused until") !== "" && <small>paused until {clockText(Date.parse(row("paused until")), zone)}</small>}
    </>
  );
  const columns: readonly TableColumn<TextRow>[] = [
    { title: "Alert", cell: name },
    timeColumn("Since", "since", zone),
    INSTANCE_COLUMN,
    valuesColumn("Values when it fired"),
    ...(lastColumn === undefined ? [] : [lastColumn]),
  ];
  const newest = useMemo(
    () => rows.toSorted((a, b) => Date.parse(b("since")) - Date.parse(a("since")) || compareInstances(a, b)),
    [rows],
  );
  if (rows.length === 0 && notes.length === 0) return <p class="muted">No alert is firing.</p>;
  return (
    <div class="stack alert-list">
      <Notes notes={notes} />
      {rows.length > 0 && (
        <Table label="Firing alerts" columns={columns} rows={newest.slice(0, limit)} keyOf={instanceKey} />
      )}
    </div>
  );
}

export function FiringSummary(): JSX.Element | null {
  const firing = useAlertList("SHOW FIRING ALERTS");
  const { rows: alerts = [], notes = [] } = firing.data ?? {};
  if (alerts.length === 0 && notes.length === 0 && firing.error === undefined) return null;
  const aside = (
    <>
      {alerts.length > OVERVIEW_ROWS && `The newest ${OVERVIEW_ROWS} are listed. `}
      <a href={href("alerts")}>Show all alerts</a>
    </>
  );
  return (
    <Card
      title={alerts.length === 0 || notes.length > 0 ? "Firing alerts" : counted(alerts.length, "firing alert")}
      aside={aside}
    >
      <Loaded of={firing}>{(list) => <FiringTable list={list} limit={OVERVIEW_ROWS} />}</Loaded>
    </Card>
  );
}
