/* The firing alerts, for the Overview and the Alerts page. */

import type { JSX } from "preact";
import { type Polled, usePoll } from "../api/poll.ts";
import { querySql } from "../api/sql.ts";
import { useConsole } from "../ui/context.ts";
import { clockText, counted } from "../ui/format.ts";
import { Badge, Card, Loaded, Notes } from "../ui/parts.tsx";
import { href } from "../ui/route.ts";
import { Table, type TableColumn } from "../ui/table.tsx";

interface FiringAlert {
  readonly name: string;
  readonly instance: string;
  readonly sinceMs: number;
  readonly values: string;
}

interface Firing {
  readonly alerts: readonly FiringAlert[];
  /** They name the firing rules whose devices the user may not read, and say if the list may be outdated. */
  readonly notes: readonly string[];
}

/** Without a majority, the pages still show what the serving node knows. */
export const ALERT_LIST_PARAMETERS = { consistency: "weak", zone: "UTC" };
export const ALERT_LIST_INTERVAL_MS = 3000;
const OVERVIEW_ROWS = 5;

/** Polls the firing alerts, and sorts the newest first. */
export function useFiringAlerts(): Polled<Firing> {
  return usePoll(async (signal) => {
    const { rows, notes } = await querySql("SHOW FIRING ALERTS", { signal, parameters: ALERT_LIST_PARAMETERS });
    const alerts = rows.map(([name, instance, since, values]) => ({
      name: String(name),
      instance: String(instance),
      sinceMs: Date.parse(String(since)),
      values: String(values ?? ""),
    }));
    return { alerts: alerts.sort((a, b) => b.sinceMs - a.sinceMs), notes };
  }, ALERT_LIST_INTERVAL_MS);
}

export function FiringTable({ alerts, notes }: Firing): JSX.Element {
  const { zone } = useConsole();
  const columns: readonly TableColumn<FiringAlert>[] = [
    { title: "Alert", cell: ({ name }) => <Badge tone="bad">{name}</Badge> },
    { title: "Since", cell: ({ sinceMs }) => clockText(sinceMs, zone) },
    { title: "Device or tags", kind: "wide", cell: ({ instance }) => <code>{instance}</code> },
    { title: "Values when it fired", kind: "wide", cell: ({ values }) => <code>{values}</code> },
  ];
  if (alerts.length === 0 && notes.length === 0) return <p class="muted">No alert is firing.</p>;
  return (
    <div class="stack firing-alerts">
      <Notes notes={notes} />
      {alerts.length > 0 && <Table label="Firing alerts" columns={columns} rows={alerts} />}
    </div>
  );
}

export function FiringSummary(): JSX.Element | null {
  const firing = useFiringAlerts();
  const { alerts = [], notes = [] } = firing.data ?? {};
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
      <Loaded of={firing}>{() => <FiringTable notes={notes} alerts={alerts.slice(0, OVERVIEW_ROWS)} />}</Loaded>
    </Card>
  );
}
