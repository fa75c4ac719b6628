/* The dialogs for a dashboard as a whole. */

import type { ConsoleDashboard, Dashboard, DashboardRange } from "@ringtide/proto";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { CallError, call } from "../api/calls.ts";
import { parseTypedTime, ticksOf, timeText } from "../plot/time.ts";
import { useConsole } from "../ui/context.ts";
import { counted } from "../ui/format.ts";
import { Select } from "../ui/parts.tsx";
import { href } from "../ui/route.ts";
import { newId, saveDashboard } from "./changes.ts";
import { Dialog, TextField } from "./dialog.tsx";
import { millisecondsOf, rangeChoices, rangeText } from "./ranges.ts";

interface SettingsProps {
  readonly title: string;
  readonly initial: Dashboard;
  /** Without it, the dialog creates a dashboard and opens it. */
  readonly save?: (dashboard: Dashboard) => Promise<void>;
  readonly onClose: () => void;
}

export function SettingsDialog({ title, initial, save, onClose }: SettingsProps): JSX.Element {
  const clock = useConsole();
  const old = initial.range;
  const [id] = useState(newId);
  const [name, setName] = useState(initial.name);
  // Undefined for a fixed range.
  const [moving, setMoving] = useState<DashboardRange | undefined>("fromMs" in old ? undefined : old);
  const [from, setFrom] = useState("fromMs" in old ? timeText(ticksOf(old.fromMs, clock), clock) : "");
  const [to, setTo] = useState("toMs" in old ? timeText(ticksOf(old.toMs, clock), clock) : "");
  const options = [...rangeChoices(old).filter((range) => !("fromMs" in range)), undefined].map(
    (range) => [range, range === undefined ? "Fixed" : rangeText(range, clock)] as const,
  );
  const msOf = (label: string, text: string): number => {
    const time = parseTypedTime(text, clock);
    if (time !== undefined) return millisecondsOf(time, clock);
    throw new CallError({
      code: "DASHBOARD_INVALID",
      message: `${label} is not a time. Write it as 2026-01-31 or 2026-01-31 14:30:00`,
    });
  };
  const submit = async (): Promise<void> => {
    const range: DashboardRange = moving ?? { fromMs: msOf("From", from), toMs: msOf("To", to) };
    const dashboard = { ...initial, name: name.trim(), range };
    if (save !== undefined) return save(dashboard);
    await saveDashboard(id, 0, dashboard);
    location.hash = href("dashboards", { id });
  };
  return (
    <Dialog title={title} action={save ? "Save" : "Create"} onSubmit={submit} onClose={onClose}>
      <TextField label="Name" value={name} set={setName} />
      <Select label="Time range" options={options} value={moving} set={setMoving} />
      {moving === undefined && (
        <div class="board-fields">
          <TextField label="From" value={from} set={setFrom} />
          <TextField label="To" value={to} set={setTo} />
        </div>
      )}
    </Dialog>
  );
}

export function DeleteDialog(props: { readonly base: ConsoleDashboard; readonly onClose: () => void }): JSX.Element {
  const { id, revision, dashboard } = props.base;
  const remove = async (): Promise<void> => {
    await call("delete-dashboard", { body: { id, revision } });
    location.hash = href("dashboards");
  };
  return (
    <Dialog title="Delete this dashboard?" action="Delete" isDestructive onSubmit={remove} onClose={props.onClose}>
      <p>
        <strong>{dashboard.name}</strong> and its {counted(dashboard.panels.length, "panel")} will be deleted for all
        users. The series are not affected.
      </p>
    </Dialog>
  );
}
