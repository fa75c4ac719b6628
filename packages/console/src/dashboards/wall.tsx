/* A dashboard that fills a screen which nobody operates. */

import type { ConsoleDashboard, DashboardRange } from "@ringtide/proto";
import type { JSX } from "preact";
import { useEffect, useMemo } from "preact/hooks";
import { type CallError, call } from "../api/calls.ts";
import { usePoll } from "../api/poll.ts";
import { useConsole } from "../ui/context.ts";
import { ageText, counted, sentence } from "../ui/format.ts";
import { Icon } from "../ui/icon.tsx";
import { Empty, Loading } from "../ui/parts.tsx";
import { keysOf } from "./changes.ts";
import { Button } from "./dialog.tsx";
import { gridOf } from "./grid.ts";
import { PanelView } from "./panel.tsx";
import { dateText, rangeText } from "./ranges.ts";
import { nodeNowMs, useRenderEverySecond } from "./results.ts";

/** A login lasts for days after a renewal, so a failed one can wait for the next. */
const RENEW_INTERVAL_MS = 600_000;

interface WallProps {
  readonly saved: ConsoleDashboard | undefined;
  readonly range: DashboardRange;
  /** The failure to load the dashboard. */
  readonly error: CallError | undefined;
}

/** Wall mode also works in a browser that refuses full screen or a wake lock. */
function ignoreRefusal(): undefined {
  return undefined;
}

export function enterWall(): void {
  location.hash += "&wall=1";
  if (document.fullscreenEnabled) document.documentElement.requestFullscreen().catch(ignoreRefusal);
}

function leaveWall(): void {
  location.hash = location.hash.replace(/&wall\b[^&]*|(?<=\?)wall\b[^&]*&/, "");
}

/** Keeps the screen awake and listens for Escape, until the returned function is called. */
function holdScreen(): () => void {
  const abort = new AbortController();
  const { signal } = abort;
  let lock: Promise<WakeLockSentinel | undefined> | undefined;
  // The browser releases the lock whenever the page is hidden.
  const stayAwake = (): void => {
    if ("wakeLock" in navigator && !document.hidden) lock = navigator.wakeLock.request().catch(ignoreRefusal);
  };
  stayAwake();
  document.addEventListener("visibilitychange", stayAwake, { signal });
  document.addEventListener("keydown", ({ key }) => key === "Escape" && leaveWall(), { signal });
  return () => {
    abort.abort();
    lock?.then((held) => held?.release()).catch(ignoreRefusal);
    if (document.fullscreenElement) document.exitFullscreen().catch(ignoreRefusal);
  };
}

function Head({ saved, range, error }: WallProps): JSX.Element {
  const context = useConsole();
  const { isConnected, node } = context;
  useRenderEverySecond();
  const problem = isConnected
    ? error && sentence(error.message)
    : `Node ${node} does not respond. The values are not current.`;
  const sinceMs = useMemo(() => performance.now(), [problem === undefined]);
  const nowMs = nodeNowMs();
  const [date, time] = nowMs === undefined ? [] : dateText(nowMs, context).split(" ");
  return (
    <>
      <div class="wall-head">
        <h1>{saved?.dashboard.name ?? "Dashboard"}</h1>
        <p class="muted">
          {saved && rangeText(range, context)}
          {saved &&
            saved.hiddenPanels > 0 &&
            ` · ${counted(saved.hiddenPanels, "panel")} hidden for lack of privileges`}
        </p>
        <time title={context.zone}>
          {date} <strong>{time}</strong>
        </time>
        <Button look="quiet" icon="close" label="Leave wall mode" onClick={leaveWall} />
      </div>
      {problem && (
        <p class="wall-problem">
          <Icon name="warning" />
          <strong role="alert">{problem}</strong>
          <small>Retrying for {ageText(performance.now() - sinceMs)}</small>
        </p>
      )}
    </>
  );
}

export function Wall(props: WallProps): JSX.Element {
  const { saved, range, error } = props;
  useEffect(holdScreen, []);
  usePoll((signal) => call("renew", { body: {}, signal }), RENEW_INTERVAL_MS);
  const panels = saved?.dashboard.panels ?? [];
  const keys = keysOf(panels);
  const { spans, rows, isDense } = gridOf(panels, true);
  return (
    <>
      <Head {...props} />
      {(saved ?? error) === undefined && <Loading />}
      {saved && panels.length === 0 && <Empty icon="dashboards" title="This dashboard has no panels" />}
      <div class={isDense ? "board dense" : "board"} style={{ "--rows": rows }}>
        {panels.map((panel, at) => (
          <PanelView key={keys[at]} panel={panel} range={range} span={spans[at]} isWall />
        ))}
      </div>
    </>
  );
}
