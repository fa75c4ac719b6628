/* The choice of the time range and of the aggregate. */

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { CALENDAR_RANGES, CALENDAR_TITLES } from "../plot/calendar.ts";
import { parseTypedTime, type Range, ticksOf, timeText, validRange } from "../plot/time.ts";
import { useConsole } from "../ui/context.ts";
import { CopyButton } from "../ui/copy.tsx";
import { Icon, type IconName } from "../ui/icon.tsx";
import { Choice, Select } from "../ui/parts.tsx";
import { href } from "../ui/route.ts";
import { AGGREGATES, INTERVALS } from "./aggregates.ts";
import { type Period, queryOf, RECENT, type View } from "./view.ts";

interface ControlsProps {
  readonly view: View;
  /** The one that is drawn, if the view leaves the choice to the series. */
  readonly period: Period;
  readonly range: Range;
  readonly onChange: (change: Partial<View>) => void;
}

const PERIODS = [...RECENT.map(({ name, title }) => [name, title] as const), ["all", "All"] as const];
const CALENDAR_PERIODS = CALENDAR_RANGES.map((name) => [name, CALENDAR_TITLES[name]] as const);
const AGGREGATE_OPTIONS = [[undefined, "None"], ...Object.entries(AGGREGATES)] as [View["aggregate"], string][];
const INTERVAL_OPTIONS = [[undefined, "automatic"] as const, ...INTERVALS.map((each) => [each, each.title] as const)];

export function fixedView(range: Range): Partial<View> {
  return { period: validRange(range), isLive: false };
}

function RangeFields({ range, onChange }: Pick<ControlsProps, "range" | "onChange">): JSX.Element {
  const clock = useConsole();
  // What the user has typed stays while a live range moves on.
  const [typed, setTyped] = useState<{ readonly from?: string; readonly to?: string }>({});
  const [problem, setProblem] = useState("");
  const texts = { from: timeText(range.from, clock), to: timeText(range.to, clock), ...typed };
  const apply = (event: Event): void => {
    event.preventDefault();
    const [from, to] = [texts.from, texts.to].map((text) => parseTypedTime(text, clock));
    if (from === undefined || to === undefined)
      setProblem(`${from === undefined ? "From" : "To"} is not a time. Write it as 2026-01-31 or 2026-01-31 14:30:00.`);
    else if (from >= to) setProblem("From must be earlier than To.");
    else {
      setProblem("");
      setTyped({});
      onChange(fixedView({ from, to }));
    }
  };
  return (
    <form class="row range-fields" onSubmit={apply}>
      {(["from", "to"] as const).map((key) => (
        <label key={key}>
          <span class="muted">{key === "from" ? "From" : "To"}</span>
          <input
            value={texts[key]}
            size={Math.max(19, timeText(range[key], clock).length)}
            spellcheck={false}
            onInput={({ currentTarget }) => setTyped({ ...typed, [key]: currentTarget.value })}
          />
        </label>
      ))}
      <button type="submit" class="button">
        Apply
      </button>
      {problem !== "" && <p role="alert">{problem}</p>}
    </form>
  );
}

function AggregateFields({
  view: { aggregate, interval },
  onChange,
}: Pick<ControlsProps, "view" | "onChange">): JSX.Element {
  return (
    <div class="row aggregate-fields">
      <Select
        label="Aggregate"
        options={AGGREGATE_OPTIONS}
        value={aggregate}
        set={(name) => onChange({ aggregate: name })}
      />
      {aggregate && (
        <Select label="per" options={INTERVAL_OPTIONS} value={interval} set={(each) => onChange({ interval: each })} />
      )}
    </div>
  );
}

export function Controls({ view, period, range, onChange }: ControlsProps): JSX.Element {
  const { isLive } = view;
  const clock = useConsole();
  // Repeated clicks must build on each other, even before the drawing arrives.
  const { from, to } = typeof period === "object" ? period : range;
  const [half, quarter] = [(to - from + 1n) / 2n, (to - from) / 4n];
  const moves: readonly (readonly [string, IconName, Range])[] = [
    ["Earlier", "left", { from: from - half, to: to - half }],
    ["Later", "right", { from: from + half, to: to + half }],
    ["Zoom in", "zoomIn", { from: from + quarter, to: to - quarter }],
    ["Zoom out", "zoomOut", { from: from - half, to: to + half }],
  ];
  const recent = RECENT.find(({ ms }) => ticksOf(ms, clock) >= to - from)?.name ?? "all";
  const named = typeof period === "string" ? period : undefined;
  const toggleLive = (): void => onChange({ isLive: !isLive, period: typeof period === "object" ? recent : period });
  // A range such as "24 hours" would have moved on when the link is opened.
  const fixed = queryOf({ ...view, zone: clock.zone, period: isLive ? period : { from, to } });
  return (
    <div class="row controls">
      <Choice label="Time range" options={PERIODS} value={named} onChange={(name) => onChange({ period: name })} />
      <Choice
        label="Calendar range"
        options={CALENDAR_PERIODS}
        value={named}
        onChange={(name) => onChange({ period: name })}
      />
      <RangeFields
        key={typeof period === "string" ? period : `${from} ${to}`}
        range={{ from, to }}
        onChange={onChange}
      />
      <CopyButton label="Copy link" text={() => new URL(href("explorer", fixed), location.href).href} />
      <div class="row moves">
        {moves.map(([label, icon, target]) => (
          <button
            key={label}
            type="button"
            class="button"
            title={label}
            aria-label={label}
            onClick={() => onChange(fixedView(target))}
          >
            <Icon name={icon} />
          </button>
        ))}
        <button type="button" class="button" aria-pressed={isLive} onClick={toggleLive}>
          <Icon name={isLive ? "stop" : "play"} /> Live
        </button>
      </div>
      <AggregateFields view={view} onChange={onChange} />
    </div>
  );
}
