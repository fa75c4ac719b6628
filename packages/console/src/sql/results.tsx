/* What a run has produced: its status, its messages, and the rows as a table, plot or plan. */

import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { AddToDashboard, panelStyle } from "../dashboards/add-button.tsx";
import type { Style } from "../plot/curve.ts";
import { hasTimeAxis } from "../plot/result-bars.ts";
import { ResultPlot } from "../plot/result-plot.tsx";
import { useWindows } from "../plot/windows.ts";
import { Download } from "../ui/download.tsx";
import { bytesText, counted, durationText, sentence } from "../ui/format.ts";
import { Choice, Empty, ErrorCode, Loading, Notes, Notice } from "../ui/parts.tsx";
import { Grid } from "./grid.tsx";
import { withoutPasswords } from "./passwords.ts";
import { Plan } from "./plan.tsx";
import { isOutcomeUnknown, MAX_BYTES, MAX_ROWS, problemOf, type Result, type Run, rangeOf, type Step } from "./run.ts";
import type { Tab, Workspace } from "./workspace.ts";

type View = NonNullable<Tab["view"]>;

const VIEWS: Readonly<Record<Step["kind"], readonly View[]>> = {
  select: ["table", "plot", "plan"],
  explain: ["plan", "table"],
  read: ["table"],
  change: ["table"],
  invalid: ["table"],
};
const VIEW_NAMES = { table: "Table", plot: "Plot", plan: "Plan" };
const TICK_MS = 200;

interface ResultsProps {
  readonly workspace: Workspace;
  readonly tab: Tab;
  readonly run: Run;
}

interface StepProps {
  readonly run: Run;
  readonly step: Step;
}

interface PlotProps extends StepProps {
  readonly style: Style;
  readonly onStyle: (style: Style) => void;
}

function outcomeOf({ state, count, summary }: Result): string {
  const rows = counted(count, "row");
  if (state === "done" && summary?.affected === undefined) return rows;
  if (state === "done") return summary?.summary === undefined ? "Done" : `Done, ${summary.summary}`;
  if (state === "capped") return `First ${rows}`;
  return `${{ running: "Running", stopped: "Stopped", failed: "Failed" }[state]}${count > 0 ? ` after ${rows}` : ""}`;
}

function labelOf({ sql, masked }: Step): string {
  return withoutPasswords((masked ?? sql).slice(0, 200)).replaceAll(/\s+/g, " ");
}

export function Results({ workspace, tab, run }: ResultsProps): JSX.Element {
  const step = run.shown;
  if (step === undefined) return <NoResult run={run} />;
  const { result, kind } = step;
  const views = VIEWS[kind];
  const view = views.find((each) => each === tab.view) ?? views[0];
  const hasTable = result.columns.length > 0;
  // Only a plot with times has the buttons that change the style.
  const style = (hasTimeAxis(result.columns) && tab.style) || "auto";
  const choose = (change: () => void): void => {
    change();
    workspace.say(undefined);
  };
  return (
    <>
      <div class="row sql-status">
        {hasTable && views.length > 1 && (
          <Choice
            label="Show as"
            options={views.map((each) => [each, VIEW_NAMES[each]] as const)}
            value={view}
            onChange={(chosen) => choose(() => Object.assign(tab, { view: chosen }))}
          />
        )}
        <Status result={result} />
        {run.total === 1 ? (
          <code class="muted">{labelOf(step)}</code>
        ) : (
          <select
            aria-label="Statement"
            value={run.steps.indexOf(step)}
            onChange={({ currentTarget }) => choose(() => Object.assign(run, { chosen: currentTarget.selectedIndex }))}
          >
            {run.steps.map((each, index) => (
              <option key={each.from} value={index}>
                {`${index + 1} of ${run.total}: ${labelOf(each).slice(0, 60)} · ${outcomeOf(each.result)}`}
              </option>
            ))}
          </select>
        )}
        {hasTable && (kind === "select" || kind === "read") && (
          <AddToDashboard
            panel={{
              title: "",
              sql: withoutPasswords(step.sql),
              ...(view === "plot" ? panelStyle(style) : { kind: "table" }),
            }}
          />
        )}
        {hasTable && kind !== "change" && (
          <Download key={result.startMs} sql={step.sql} zone={run.request.zone} range={() => rangeOf(result)} />
        )}
      </div>
      <Messages run={run} step={step} />
      {hasTable && (
        <Rows
          key={`${result.startMs} ${step.from}`}
          run={run}
          step={step}
          view={view}
          style={style}
          onStyle={(chosen) => choose(() => Object.assign(tab, { style: chosen }))}
        />
      )}
    </>
  );
}

function NoResult({ run: { error, isRunning, total } }: { readonly run: Run }): JSX.Element {
  if (isRunning) return <Loading />;
  if (error !== undefined)
    return (
      <Notice tone="bad" role="alert">
        Nothing was run. {sentence(error.message)} <ErrorCode error={error} />
      </Notice>
    );
  return (
    <Empty icon="sql" title="Nothing was run">
      {total === 0 ? "There is no statement at the cursor or in the selection." : "Stopped before the first statement."}
    </Empty>
  );
}

function Status({ result }: { readonly result: Result }): JSX.Element {
  const [, setTick] = useState(0);
  const isRunning = result.state === "running";
  useEffect(() => {
    const timer = isRunning ? setInterval(() => setTick(performance.now()), TICK_MS) : undefined;
    return () => clearInterval(timer);
  }, [isRunning]);
  return (
    <p role="status" aria-busy={isRunning}>
      <strong>{outcomeOf(result)}</strong> · {durationText(result.elapsedMs ?? performance.now() - result.startMs)}
    </p>
  );
}

function Messages({ run, step }: StepProps): JSX.Element {
  const { state, error, count, summary } = step.result;
  const { text } = run.request;
  const problem = problemOf(step);
  const skipped = run.isRunning ? 0 : (run.total ?? 0) - run.steps.length;
  const others = run.steps.flatMap((other, index) => {
    const notes = other.result.state === "capped" ? ["it has more rows than are shown"] : other.result.summary?.notes;
    return other === step ? [] : (notes ?? []).map((note) => `Statement ${index + 1}: ${note}`);
  });
  return (
    <>
      {error !== undefined && (
        <Notice tone="bad" role="alert">
          {problem !== undefined && <strong>Line {text.slice(0, problem.from).split("\n").length}: </strong>}
          {sentence(problem?.message ?? error.message)} <ErrorCode error={error} />
        </Notice>
      )}
      {isOutcomeUnknown(step) && (
        <Notice tone="warning" role="alert">
          The outcome is unknown: the statement may or may not have taken effect. Check before you run it again.
        </Notice>
      )}
      {skipped > 0 && (
        <Notice tone="warning">
          The script stopped at statement {run.steps.length} of {run.total}. Not run: {counted(skipped, "statement")}.
        </Notice>
      )}
      {state === "capped" && (
        <Notice tone="warning">
          The page shows at most {count === MAX_ROWS ? counted(MAX_ROWS, "row") : bytesText(MAX_BYTES)}, so the query
          was ended there. Download CSV to get all rows.
        </Notice>
      )}
      <Notes notes={[...(summary?.notes ?? []), ...others]} />
    </>
  );
}

function StepPlot({ run, step: { sql, result }, style, onStyle }: PlotProps): JSX.Element {
  const { columns, rows, startMs } = result;
  const found = useWindows({ sql, zone: run.request.zone, startMs });
  if (found === undefined) return <Loading />;
  return (
    <>
      {found.error && <Notice tone="warning">Partial windows are not marked. {sentence(found.error.message)}</Notice>}
      <ResultPlot columns={columns} rows={rows} sql={sql} windows={found.windows} style={style} onStyle={onStyle} />
    </>
  );
}

function Rows(props: PlotProps & { readonly view: View | undefined }): JSX.Element {
  const { run, step, view } = props;
  const { result, kind, plan } = step;
  const { columns, rows } = result;
  const needsPlan = view === "plan" && plan === undefined && !run.isRunning;
  useEffect(() => {
    if (needsPlan) run.explain(step, false);
  }, [needsPlan]);
  if (rows.length < result.count)
    return (
      <Empty icon="info" title="These rows are no longer kept">
        A script keeps the last {bytesText(MAX_BYTES)} of its results. Run this statement alone to see them.
      </Empty>
    );
  if (view === "table") return <Grid columns={columns} rows={rows} />;
  if (view === "plot") return result.state === "running" ? <Loading /> : <StepPlot {...props} />;
  if (kind === "explain") return <Plan result={result} />;
  return (
    <>
      {plan === undefined ? <Loading /> : <Plan result={plan} />}
      <p class="row muted">
        <button type="button" class="button" onClick={() => run.explain(step, true)}>
          Analyze
        </button>
        Runs the whole query again, and measures each step.
      </p>
    </>
  );
}
