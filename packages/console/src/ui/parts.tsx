/* The small building blocks of all pages. */

import type { ComponentChildren, JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { type CallError, UNREACHABLE } from "../api/calls.ts";
import type { Polled } from "../api/poll.ts";
import { useConsole } from "./context.ts";
import { clockText, counted, sentence } from "./format.ts";
import { Icon, type IconName } from "./icon.tsx";

export type Tone = "good" | "warning" | "bad" | "info" | "neutral";

interface Parent {
  readonly children?: ComponentChildren;
}

interface CardProps extends Parent {
  readonly title: string;
  /** Shown at the right of the title. */
  readonly aside?: ComponentChildren;
}

export function Card({ title, aside, children }: CardProps): JSX.Element {
  return (
    <section class="card" aria-label={title}>
      <header>
        <h2>{title}</h2>
        {aside && <div class="aside">{aside}</div>}
      </header>
      {children}
    </section>
  );
}

export function Badge({ tone, children }: Parent & { readonly tone: Tone }): JSX.Element {
  return <span class={`badge ${tone}`}>{children}</span>;
}

export function Notice({
  tone,
  role,
  children,
}: Parent & { readonly tone: Tone; readonly role?: "alert" }): JSX.Element {
  return (
    <div class={`notice ${tone}`} role={role}>
      <Icon name={tone === "good" ? "good" : tone === "bad" || tone === "warning" ? "warning" : "info"} />
      <div>{children}</div>
    </div>
  );
}

/** After this time, an error may no longer be true. */
const RECENT_ERROR_MS = 5000;

/** The code of an error. One that stays on the page also says when it happened. */
export function ErrorCode({ error }: { readonly error: CallError }): JSX.Element {
  const { zone } = useConsole();
  const [old, setOld] = useState<CallError | undefined>(undefined);
  useEffect(() => {
    const timer = setTimeout(() => setOld(error), error.atMs + RECENT_ERROR_MS - Date.now());
    return () => clearTimeout(timer);
  }, [error]);
  return (
    <>
      <code>{error.code}</code>
      {old === error && (
        <span class="muted" aria-live="off">
          {" "}
          at {new Date(error.atMs).toLocaleString("sv-SE", { timeZone: zone })}
        </span>
      )}
    </>
  );
}

export function ErrorNotice({ error }: { readonly error: CallError }): JSX.Element {
  return (
    <Notice tone="bad" role="alert">
      <span class="message">{sentence(error.message)}</span> <ErrorCode error={error} />
    </Notice>
  );
}

export function isHint(note: string): boolean {
  return note.startsWith("hint: ");
}

/** Sets off the statement that a hint ends with, so that it can be copied without a final period. */
export function HintText({ hint }: { readonly hint: string }): JSX.Element {
  const [, reason, statement] = /^(.*?: )((?:SELECT|CREATE) .*)$/is.exec(hint) ?? [];
  if (reason === undefined) return <>{sentence(hint)}</>;
  return (
    <>
      {reason.replace("hint", "Hint")}
      <code>{statement}</code>
    </>
  );
}

const SHOWN_NOTES = 3;

/** The notes of a result or report: what the node left out or guessed. */
export function Notes({ notes }: { readonly notes: readonly string[] }): JSX.Element {
  const notices = notes.map((note) => (
    <Notice key={note} tone={isHint(note) ? "warning" : "info"}>
      {isHint(note) ? <HintText hint={note} /> : sentence(note)}
    </Notice>
  ));
  const more = notices.splice(SHOWN_NOTES);
  return (
    <>
      {notices}
      {more.length > 0 && (
        <details class="more-notes">
          <summary>{counted(more.length, "more note")}</summary>
          {more}
        </details>
      )}
    </>
  );
}

/** Stands in for missing content, and says what to do next. */
export function Empty({
  icon,
  title,
  children,
}: Parent & { readonly icon: IconName; readonly title: string }): JSX.Element {
  return (
    <div class="empty">
      <Icon name={icon} />
      <strong>{title}</strong>
      {children}
    </div>
  );
}

export function Loading(): JSX.Element {
  return <p class="loading">Loading…</p>;
}

/** Renders the last answer of a poll. If a later request has failed, it says so, and how old the answer is. */
export function Loaded<T>(props: {
  readonly of: Polled<T>;
  readonly children: (data: T) => ComponentChildren;
}): JSX.Element {
  const { data, error, atMs = 0 } = props.of;
  const { isConnected, zone } = useConsole();
  if (data === undefined) return error === undefined ? <Loading /> : <ErrorNotice error={error} />;
  return (
    <>
      {error !== undefined && (isConnected || error.code !== UNREACHABLE) && (
        <Notice tone="warning">
          Not updated since {clockText(atMs, zone)}. {sentence(error.message)}
        </Notice>
      )}
      {props.children(data)}
    </>
  );
}

interface ChoiceProps<Value> {
  readonly label: string;
  readonly options: readonly (readonly [Value, string])[];
  readonly value: Value | undefined;
  readonly onChange: (value: Value) => void;
}

/** A row of buttons of which one is pressed. */
export function Choice<Value extends string | number>({
  label,
  options,
  value,
  onChange,
}: ChoiceProps<Value>): JSX.Element {
  return (
    <fieldset class="choice" aria-label={label}>
      {options.map(([each, text]) => (
        <button key={each} type="button" aria-pressed={each === value} onClick={() => onChange(each)}>
          {text}
        </button>
      ))}
    </fieldset>
  );
}

interface SelectProps<Value> {
  readonly label: string;
  readonly options: readonly (readonly [Value, string])[];
  readonly value: Value;
  readonly set: (value: Value) => void;
}

export function Select<Value>({ label, value, set, options }: SelectProps<Value>): JSX.Element {
  const choose = (at: number): void => options[at] && set(options[at][0]);
  return (
    <label>
      <span>{label}</span>
      <select
        value={options.findIndex(([each]) => each === value)}
        onChange={({ currentTarget }) => choose(currentTarget.selectedIndex)}
      >
        {options.map(([, text], at) => (
          <option key={at} value={at}>
            {text}
          </option>
        ))}
      </select>
    </label>
  );
}

export function Progress({
  label,
  done,
  total,
}: {
  readonly label: string;
  readonly done: number;
  readonly total: number;
}): JSX.Element {
  const percent = total <= 0 ? 0 : Math.min(100, Math.floor((100 * done) / total));
  return (
    <span class="progress">
      <progress aria-label={label} max={100} value={percent} />
      {percent} %
    </span>
  );
}
