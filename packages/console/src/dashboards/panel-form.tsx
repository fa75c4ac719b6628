/* The dialogs that add or edit a panel. */

import type { CalendarRange, ConsoleDashboard, ConsoleDashboards, DashboardRange, Panel } from "@ringtide/proto";
import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { call } from "../api/calls.ts";
import { usePoll } from "../api/poll.ts";
import type { Range } from "../plot/time.ts";
import { useConsole } from "../ui/context.ts";
import { Choice, Empty, Loaded, Select } from "../ui/parts.tsx";
import { href } from "../ui/route.ts";
import { CONFLICT, insertPanel, keysOf, NOT_FOUND, newId, replacePanel, saveChange, saveDashboard } from "./changes.ts";
import { Dialog, MAX_NAME_LENGTH, TextField } from "./dialog.tsx";
import { PanelView } from "./panel.tsx";
import { DEFAULT_RANGE, periodText, rangeAround } from "./ranges.ts";
import { DEFAULT_STALE_MS } from "./readings.ts";

const KINDS = [
  ["plot", "Plot"],
  ["bars", "Bars"],
  ["xy", "XY"],
  ["value", "Value"],
  ["table", "Table"],
] as const;
const ADVICE: Partial<Record<Panel["kind"], string>> = {
  bars: "Each row is a bar. For a bar per day, select an aggregate with GROUP BY time(1d). Limits apply only to rows without times.",
  xy: "The first column with numbers is the x-axis. The others are drawn over it.",
};
const LINES = [
  ["auto", "Automatic"],
  ["lines", "Lines"],
  ["steps", "Steps"],
] as const;
const NUMBERS = [
  ["decimals", "Decimals"],
  ["low", "Lower limit"],
  ["high", "Upper limit"],
] as const;
const NUMBERS_OF_KIND: Readonly<Record<Panel["kind"], readonly string[]>> = {
  plot: [],
  bars: ["low", "high"],
  xy: [],
  value: ["decimals", "low", "high"],
  table: ["decimals", "low", "high"],
};
const STALE_MS = [0, 10_000, 60_000, DEFAULT_STALE_MS, 900_000, 3_600_000, 86_400_000];
const MAX_DECIMALS = 10;
const PREVIEW_DELAY_MS = 600;
const LIST_INTERVAL_MS = 60_000;

interface FormProps {
  readonly panel: Panel;
  readonly range: DashboardRange;
  readonly onChange: (panel: Panel) => void;
}

function Preview({ panel, range }: Omit<FormProps, "onChange">): JSX.Element {
  const [sql, setSql] = useState(panel.sql);
  useEffect(() => {
    const timer = setTimeout(() => setSql(panel.sql), PREVIEW_DELAY_MS);
    return () => clearTimeout(timer);
  }, [panel.sql]);
  if (sql.trim() !== "") return <PanelView panel={{ ...panel, sql, title: "Preview" }} range={range} />;
  return (
    <div class="panel">
      <Empty icon="explorer" title="Type a statement to see a preview">
        <p>Leave out the time range: the dashboard adds its own.</p>
      </Empty>
    </div>
  );
}

function PanelForm({ panel, range, onChange }: FormProps): JSX.Element {
  const { kind, staleAfterMs = DEFAULT_STALE_MS } = panel;
  const set = <Key extends keyof Panel>(key: Key, value: Panel[Key]): void => onChange({ ...panel, [key]: value });
  const periods = [...new Set([...STALE_MS, staleAfterMs])].map(
    (ms) => [ms, ms === 0 ? "Never" : periodText(ms)] as const,
  );
  return (
    <div class="panel-form">
      <div class="stack">
        <TextField label="Title" value={panel.title} set={(title) => set("title", title)} />
        <label>
          Statement
          <textarea
            required
            rows={4}
            spellcheck={false}
            placeholder="SELECT temperature FROM root.plant.oven"
            value={panel.sql}
            onInput={({ currentTarget }) => set("sql", currentTarget.value)}
          />
        </label>
        <div class="row">
          <Choice label="Show as" options={KINDS} value={kind} onChange={(chosen) => set("kind", chosen)} />
          <label class="row">
            <input type="checkbox" checked={panel.isWide === true} onChange={() => set("isWide", !panel.isWide)} />
            Double width
          </label>
        </div>
        {ADVICE[kind] && <small class="muted">{ADVICE[kind]}</small>}
        <div class="board-fields">
          <label>
            Unit
            <input
              maxLength={20}
              placeholder="From the series"
              value={panel.unit ?? ""}
              onInput={({ currentTarget }) => set("unit", currentTarget.value || undefined)}
            />
          </label>
          <Select label="Stale after" options={periods} value={staleAfterMs} set={(ms) => set("staleAfterMs", ms)} />
          {kind === "plot" && (
            <Select
              label="Draw as"
              options={LINES}
              value={panel.lines ?? "auto"}
              set={(lines) => set("lines", lines)}
            />
          )}
          {NUMBERS.filter(([key]) => NUMBERS_OF_KIND[kind].includes(key)).map(([key, label]) => (
            <NumberField
              key={key}
              label={label}
              initial={panel[key]}
              isDecimals={key === "decimals"}
              set={(value) => set(key, value)}
            />
          ))}
        </div>
      </div>
      <Preview panel={panel} range={range} />
    </div>
  );
}

interface NumberProps {
  readonly label: string;
  readonly initial: number | undefined;
  readonly isDecimals: boolean;
  readonly set: (value: number | undefined) => void;
}

/** The browser keeps the text, because `-` and `1.0` would not survive the conversion to a number and back. */
function NumberField({ label, initial, isDecimals, set }: NumberProps): JSX.Element {
  const [text] = useState(String(initial ?? ""));
  const rules = isDecimals
    ? { min: 0, max: MAX_DECIMALS, placeholder: "Automatic" }
    : { step: "any", placeholder: "None" };
  const read = ({ value, validity }: HTMLInputElement): void =>
    set(value !== "" && validity.valid ? Number(value) : undefined);
  return (
    <label>
      {label}
      <input type="number" {...rules} defaultValue={text} onInput={({ currentTarget }) => read(currentTarget)} />
    </label>
  );
}

interface PanelDialogProps {
  /** As it was when the dialog opened. */
  readonly base: ConsoleDashboard;
  /** The position of the panel to edit, or the number of panels for a new one. */
  readonly at: number;
  readonly range: DashboardRange;
  readonly onSaved: (saved: ConsoleDashboard) => void;
  readonly onClose: () => void;
}

const RECOVERIES: Readonly<Record<string, { readonly action: string; readonly advice: string }>> = {
  [CONFLICT]: {
    action: "Keep both",
    advice: "You can keep both changes: your version of the panel is then added as a new panel.",
  },
  [NOT_FOUND]: { action: "Restore and save", advice: "The dashboard was deleted. You can restore it with your panel." },
};

export function PanelDialog({ base, at, range, onSaved, onClose }: PanelDialogProps): JSX.Element {
  const { panels } = base.dashboard;
  const [panel, setPanel] = useState<Panel>(panels[at] ?? { title: "", kind: "plot", sql: "" });
  const [obstacle, setObstacle] = useState("");
  const key = keysOf(panels)[at];
  const recovery = RECOVERIES[obstacle];
  const save = (): Promise<ConsoleDashboard> => {
    if (obstacle === NOT_FOUND)
      return saveDashboard(base.id, 0, { ...base.dashboard, panels: panels.toSpliced(at, 1, panel) });
    if (key === undefined) return saveChange(base, insertPanel(panel));
    return saveChange(base, obstacle === CONFLICT ? insertPanel(panel, at + 1) : replacePanel(key, panel));
  };
  return (
    <Dialog
      title={key === undefined ? "Add panel" : "Edit panel"}
      action={recovery?.action ?? "Save"}
      advice={recovery?.advice}
      onSubmit={() => save().then(onSaved)}
      onError={({ code }) => setObstacle(code)}
      onClose={onClose}
    >
      <PanelForm panel={panel} range={range} onChange={setPanel} />
    </Dialog>
  );
}

export interface AddProps {
  readonly panel: Panel;
  /** The range that the user is looking at. */
  readonly range?: Range | CalendarRange;
}

/** Adds a panel from another page, and opens its dashboard. */
export function AddDialog(props: AddProps & { readonly onClose: () => void }): JSX.Element {
  const context = useConsole();
  const list = usePoll((signal) => call<ConsoleDashboards>("dashboards", { signal }), LIST_INTERVAL_MS);
  const [panel, setPanel] = useState({ ...props.panel, title: props.panel.title.slice(0, MAX_NAME_LENGTH) });
  const [range] = useState(() => (props.range ? rangeAround(props.range, context) : DEFAULT_RANGE));
  const [id] = useState(newId);
  const [name, setName] = useState("");
  const [chosenId, choose] = useState<string | undefined>(undefined);
  const editable = list.data?.dashboards.filter(({ mayChange }) => mayChange) ?? [];
  const [latest] = editable
    .filter(({ changedBy }) => changedBy === context.user)
    .sort((a, b) => b.changedMs - a.changedMs);
  const target = chosenId === undefined ? latest : editable.find((each) => each.id === chosenId);
  const options = [
    ...editable.map(
      (each) => [each.id, each.dashboard.name + (each.owner === context.user ? "" : ` (${each.owner})`)] as const,
    ),
    [id, "New dashboard"] as const,
  ];
  const add = async (): Promise<void> => {
    const saved = await (target
      ? saveChange(target, insertPanel(panel))
      : saveDashboard(id, 0, { name, range, panels: [panel] }));
    location.hash = href("dashboards", { id: saved.id });
  };
  return (
    <Dialog title="Add to dashboard" action="Add" onSubmit={add} onClose={props.onClose}>
      <PanelForm panel={panel} range={target?.dashboard.range ?? range} onChange={setPanel} />
      <Loaded of={list}>
        {() => (
          <div class="board-fields">
            <Select label="Dashboard" options={options} value={target?.id ?? id} set={choose} />
            {target === undefined && <TextField label="Name" value={name} set={setName} />}
          </div>
        )}
      </Loaded>
    </Dialog>
  );
}
