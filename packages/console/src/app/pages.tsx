/* The list of pages, and the choice of the one to show. */

import type { ConsoleLogin } from "@ringtide/proto";
import type { ComponentType, JSX } from "preact";
import { useEffect } from "preact/hooks";
import { querySql } from "../api/sql.ts";
import { ExplorerPage } from "../explorer/page.tsx";
import { ClusterPage } from "../pages/cluster.tsx";
import { ConnectPage } from "../pages/connect.tsx";
import { DeletionsPage } from "../pages/deletions.tsx";
import { OverviewPage } from "../pages/overview.tsx";
import { QueriesPage } from "../pages/queries.tsx";
import { TasksPage } from "../pages/tasks.tsx";
import { useConsole } from "../ui/context.ts";
import { lazy } from "../ui/lazy.tsx";
import { Loading } from "../ui/parts.tsx";
import { type PageName, replaceRoute } from "../ui/route.ts";

export interface Page {
  readonly name: PageName;
  readonly title: string;
  readonly View: ComponentType;
  /** What the user must be allowed to do to be offered the page. */
  readonly needs?: keyof ConsoleLogin["may"];
}

const AlertsPage = lazy("The page", async () => (await import("../alerts/page.tsx")).AlertsPage);
const SqlPage = lazy("The editor", async () => (await import("../sql/page.tsx")).SqlPage);
const ImportPage = lazy("The page", async () => (await import("../import/page.tsx")).ImportPage);
const DashboardsPage = lazy("The page", async () => (await import("../dashboards/page.tsx")).DashboardsPage);

export const PAGES: readonly Page[] = [
  { name: "overview", title: "Overview", View: OverviewPage, needs: "monitor" },
  { name: "cluster", title: "Cluster", View: ClusterPage, needs: "monitor" },
  { name: "dashboards", title: "Dashboards", View: DashboardsPage },
  { name: "explorer", title: "Explorer", View: ExplorerPage },
  { name: "sql", title: "SQL", View: SqlPage },
  { name: "alerts", title: "Alerts", View: AlertsPage },
  { name: "queries", title: "Queries", View: QueriesPage, needs: "listQueries" },
  { name: "tasks", title: "Tasks", View: TasksPage, needs: "monitor" },
  { name: "deletions", title: "Deletions", View: DeletionsPage },
  { name: "import", title: "Import", View: ImportPage },
  { name: "connect", title: "Connect", View: ConnectPage },
];

/** A cluster in trouble may take long to list its storage groups, and the overview is then the page to see. */
const START_WAIT_MS = 700;
/** Until then, a cluster that turns out to be empty still goes on to Connect. */
const START_TIMEOUT_MS = 30_000;

/** Opens Connect for an empty cluster, and otherwise the first page that the user may see. */
export function StartPage(): JSX.Element {
  const { may } = useConsole();
  const start = location.hash;
  useEffect(() => {
    const first = may.monitor ? "overview" : "explorer";
    let shown = start;
    const open = (page: PageName): void => {
      clearTimeout(timer);
      // The user has chosen a page in the meantime.
      if (location.hash !== shown) return;
      replaceRoute(page);
      shown = location.hash;
    };
    const timer = setTimeout(() => open(first), START_WAIT_MS);
    querySql("SHOW DATABASES", {
      signal: AbortSignal.timeout(START_TIMEOUT_MS),
      parameters: { consistency: "weak" },
    }).then(
      ({ rows }) => open(rows.length === 0 ? "connect" : first),
      () => open(first),
    );
  }, [start]);
  return <Loading />;
}
