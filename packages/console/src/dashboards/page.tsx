/* The entry point of the dashboards' bundle. */

import type { ConsoleDashboard } from "@ringtide/proto";
import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { usePoll } from "../api/poll.ts";
import { useConsole } from "../ui/context.ts";
import { Loaded } from "../ui/parts.tsx";
import { isWall, type Route, useRoute } from "../ui/route.ts";
import { Board } from "./board.tsx";
import { loadDashboard } from "./changes.ts";
import { DashboardList } from "./list.tsx";
import { DEFAULT_RANGE, viewedRange } from "./ranges.ts";
import { Wall } from "./wall.tsx";

export { AddDialog } from "./panel-form.tsx";

/** How soon a screen shows the changes of others. */
const INTERVAL_MS = 5000;

function OpenDashboard({ id, route }: { readonly id: string; readonly route: Route }): JSX.Element {
  const { isConnected } = useConsole();
  const polled = usePoll((signal) => loadDashboard(id, signal), INTERVAL_MS);
  // The response to a save is shown until a poll has it too: the serving node may apply the change later.
  const [written, setWritten] = useState<ConsoleDashboard | undefined>(undefined);
  useEffect(() => {
    if (written && polled.data && polled.data.revision >= written.revision) setWritten(undefined);
  }, [polled.data]);
  const onSaved = (response: ConsoleDashboard): void => {
    setWritten(response);
    polled.refresh();
  };
  useEffect(() => {
    if (isConnected && polled.error !== undefined) polled.refresh();
  }, [isConnected]);
  const saved = written ?? polled.data;
  const range = viewedRange(route.parameters, saved?.dashboard.range ?? DEFAULT_RANGE);
  if (isWall(route)) return <Wall saved={saved} range={range} error={polled.error} />;
  return (
    <Loaded of={polled}>{(data) => <Board key={id} saved={written ?? data} range={range} onSaved={onSaved} />}</Loaded>
  );
}

export function DashboardsPage(): JSX.Element {
  const route = useRoute();
  const id = route.parameters.get("id");
  return id === null ? <DashboardList /> : <OpenDashboard key={id} id={id} route={route} />;
}
