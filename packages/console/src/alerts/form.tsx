/* The form that creates a rule for one of the explorer's series. */

import type { ConsoleAlerts } from "@ringtide/proto";
import type { JSX } from "preact";
import { useId, useState } from "preact/hooks";
import { asCallError, type CallError } from "../api/calls.ts";
import { usePoll } from "../api/poll.ts";
import { querySql } from "../api/sql.ts";
import { extentSql } from "../explorer/statements.ts";
import { useConsole } from "../ui/context.ts";
import { Code } from "../ui/copy.tsx";
import { Card, ErrorNotice, Loaded } from "../ui/parts.tsx";
import { href } from "../ui/route.ts";
import { conditionsFor, createAlertSql, type Draft, defaultName, problemOf, scopesOf } from "./statement.ts";

interface Series {
  readonly path: string;
  readonly type: string;
  readonly lastValue: string | undefined;
}

type OnCreated = (name: string, notes: readonly string[]) => void;

const LAST_VALUE_INTERVAL_MS = 10_000;
const CONDITION_TEXTS = { above: "is above", below: "is below", equals: "equals", silent: "is silent" };
const DURING_TEXTS = {
  throughout: "throughout the window",
  once: "at least once in the window",
};

async function readSeries(path: string, signal: AbortSignal): Promise<Series> {
  const { columns, rows } = await querySql(extentSql(path), { signal });
  return { path, type: columns[2]?.type ?? "", lastValue: rows[0]?.[2]?.toString() };
}

export function NewRule({
  paths,
  onCreated,
}: {
  readonly paths: readonly string[];
  readonly onCreated: OnCreated;
}): JSX.Element {
  const [path, setPath] = useState(paths[0] ?? "");
  const series = usePoll((signal) => readSeries(path, signal), LAST_VALUE_INTERVAL_MS, path);
  return (
    <Card title="New rule" aside={<a href={href("explorer")}>Back to the plot</a>}>
      <Field label="Series" options={paths} value={path} onChange={setPath} />
      <Loaded of={series}>{(data) => <Form key={`${path} ${data.type}`} series={data} onCreated={onCreated} />}</Loaded>
    </Card>
  );
}

/** The fields that the user has not edited follow the others, and the node's receivers. */
function draftOf({ path, type }: Series, { receivers }: ConsoleAlerts, edited: Partial<Draft>): Draft {
  const { scope = scopesOf(path)[0], condition = conditionsFor(type)[0] } = edited;
  const isOnce = edited.during === undefined ? condition === "equals" : edited.during === "once";
  return {
    name: defaultName(path, scope, condition),
    scope,
    condition,
    value: type === "BOOLEAN" ? "true" : "",
    window: "5m",
    // States are usually sent on change.
    isHeld: condition === "equals",
    receiver: receivers[0] ?? "",
    ...edited,
    during: isOnce ? "once" : "throughout",
  };
}

function Form({ series, onCreated }: { readonly series: Series; readonly onCreated: OnCreated }): JSX.Element {
  const { alerts } = useConsole();
  const [edited, setEdited] = useState<Partial<Draft>>({});
  const [outcome, setOutcome] = useState<"running" | CallError | undefined>(undefined);
  const draft = draftOf(series, alerts, edited);
  const problem = problemOf(draft, series.type);
  const sql = problem === undefined ? createAlertSql(draft, series.path, series.type) : undefined;
  const create = (event: Event): void => {
    event.preventDefault();
    if (sql === undefined) return;
    setOutcome("running");
    querySql(sql).then(
      ({ notes }) => onCreated(draft.name, notes),
      (thrown: unknown) => setOutcome(asCallError(thrown)),
    );
  };
  return (
    <form class="stack" onSubmit={create}>
      <p class="muted statement">Last value: {series.lastValue ?? "none"}</p>
      <Fields series={series} draft={draft} onChange={(change) => setEdited((old) => ({ ...old, ...change }))} />
      {sql !== undefined && <Code text={sql} />}
      {outcome instanceof Error && <ErrorNotice error={outcome} />}
      <div class="row">
        <button type="submit" class="button primary" disabled={sql === undefined || outcome === "running"}>
          Create alert
        </button>
        {sql !== undefined && (
          <a class="button" href={href("sql", { q: sql })}>
            Edit as SQL
          </a>
        )}
        <p class="muted" role="status">
          {problem}
        </p>
      </div>
    </form>
  );
}

interface FieldsProps {
  readonly series: Series;
  readonly draft: Draft;
  readonly onChange: (change: Partial<Draft>) => void;
}

function Fields({ series: { path, type }, draft, onChange }: FieldsProps): JSX.Element {
  const { receivers } = useConsole().alerts;
  const usesFor = draft.condition !== "silent" && draft.during === "throughout";
  const bind = <Key extends Exclude<keyof Draft, "isHeld">>(key: Key): Binding<Draft[Key]> => ({
    value: draft[key],
    onChange: (value) => onChange({ [key]: value }),
  });
  const scopeText = (scope: string): string =>
    scope.endsWith(".**") ? `each device below ${scope.slice(0, -3)}` : "this device";
  return (
    <>
      <div class="rule-fields">
        <Field
          label="Condition"
          options={conditionsFor(type)}
          textOf={(each) => CONDITION_TEXTS[each]}
          {...bind("condition")}
        />
        {draft.condition !== "silent" && (
          <>
            <Field label="Value" options={type === "BOOLEAN" ? ["true", "false"] : undefined} {...bind("value")} />
            <Field
              label="How long"
              options={["throughout", "once"]}
              textOf={(each) => DURING_TEXTS[each]}
              {...bind("during")}
            />
          </>
        )}
        <Field label="Window" {...bind("window")} />
      </div>
      {usesFor && (
        <p class="muted">
          The rule checks the latest value at least once a minute, and fires when the condition has been true at every
          check for this long.
        </p>
      )}
      {(usesFor || draft.condition === "above" || draft.condition === "below") && (
        <label>
          <input type="checkbox" checked={draft.isHeld} onChange={() => onChange({ isHeld: !draft.isHeld })} /> The
          device sends only changes, so a value holds until the next one
        </label>
      )}
      <div class="rule-fields">
        <Field label="Watch" options={scopesOf(path)} textOf={scopeText} {...bind("scope")} />
        <Field
          label="Receiver"
          options={[...receivers, ""]}
          textOf={(each) => each || "none (console only)"}
          {...bind("receiver")}
        />
        <Field label="Name" {...bind("name")} />
      </div>
    </>
  );
}

interface Binding<Value> {
  readonly value: Value;
  readonly onChange: (value: Value) => void;
}

interface FieldProps<Value> extends Binding<Value> {
  readonly label: string;
  /** Without options, the user types a text. */
  readonly options?: readonly Value[] | undefined;
  readonly textOf?: (option: Value) => string;
}

function Field<Value extends string>({
  label,
  options,
  textOf = String,
  value,
  onChange,
}: FieldProps<Value>): JSX.Element {
  const id = useId();
  const onInput = (event: { readonly currentTarget: { readonly value: string } }): void =>
    onChange(event.currentTarget.value as Value);
  return (
    <div class="rule-field">
      <label for={id}>{label}</label>
      {options === undefined ? (
        <input id={id} value={value} autocapitalize="none" autocomplete="off" spellcheck={false} onInput={onInput} />
      ) : (
        <select id={id} value={value} onChange={onInput}>
          {options.map((option) => (
            <option key={option} value={option}>
              {textOf(option)}
            </option>
          ))}
        </select>
      )}
    </div>
  );
}
