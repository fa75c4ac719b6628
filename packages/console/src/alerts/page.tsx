/* The firing alerts and the rules. With series in its URL, the page begins with the form for a new rule. */

import type { JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { asCallError, type CallError } from "../api/calls.ts";
import { usePoll } from "../api/poll.ts";
import { querySql, type Row } from "../api/sql.ts";
import {
  ALERT_LIST_INTERVAL_MS,
  ALERT_LIST_PARAMETERS,
  FiringTable,
  useFiringAlerts,
} from "../pages/firing-alerts.tsx";
import { useConsole } from "../ui/context.ts";
import { Code } from "../ui/copy.tsx";
import { sentence } from "../ui/format.ts";
import { Card, Empty, ErrorNotice, Loaded, Notes, Notice } from "../ui/parts.tsx";
import { href, replaceRoute, useRoute } from "../ui/route.ts";
import { NewRule } from "./form.tsx";
import { type Rule, RuleTable, ruleOf } from "./rules.tsx";
import { sqlName } from "./statement.ts";

/** The state of the user's last action. */
type Outcome = { readonly text: string; readonly notes?: readonly string[]; readonly isRunning?: true } | CallError;

export function AlertsPage(): JSX.Element {
  const { alerts, may } = useConsole();
  const { parameters } = useRoute();
  const paths = alerts.mayCreate ? parameters.getAll("series") : [];
  const firing = useFiringAlerts();
  const rules = usePoll(
    (signal) => querySql("SHOW ALERTS", { signal, parameters: ALERT_LIST_PARAMETERS }),
    ALERT_LIST_INTERVAL_MS,
  );
  const [outcome, setOutcome] = useState<Outcome | undefined>(undefined);
  const finish = (result: Outcome): void => {
    setOutcome(result);
    rules.refresh();
    firing.refresh();
  };
  const run = (sql: string, textOf: (row: Row) => string): void => {
    setOutcome({ text: `Running ${sql}…`, isRunning: true });
    void querySql(sql)
      .then(({ rows, notes }) => ({ text: textOf(rows[0] ?? []), notes }), asCallError)
      .then(finish);
  };
  const test = ({ name }: Rule): void =>
    run(
      `TEST ALERT ${sqlName(name)}`,
      ([receiver, node, status]) => `Node ${node} sent a test message to ${receiver}, which answered HTTP ${status}.`,
    );
  const drop = ({ name }: Rule): void => run(`DROP ALERT ${sqlName(name)}`, () => `Dropped ${name}.`);
  const onCreated = (name: string, notes: readonly string[]): void => {
    // The user may have left the page while the statement ran.
    if (location.hash.startsWith(href("alerts"))) replaceRoute("alerts");
    finish({ text: `Created ${name}.`, notes });
  };
  const isBusy = outcome !== undefined && "isRunning" in outcome;
  return (
    <>
      <Prerequisites />
      {paths.length > 0 && <NewRule key={paths.join()} paths={paths} onCreated={onCreated} />}
      {outcome !== undefined && <OutcomeNotice outcome={outcome} />}
      <Loaded of={rules}>
        {({ rows }) =>
          rows.length === 0 ? (
            paths.length === 0 && <NoRules />
          ) : (
            <>
              <Card title="Firing" aside={may.monitor ? "Newest first" : "Of your own rules, newest first"}>
                <Loaded of={firing}>{(data) => <FiringTable {...data} />}</Loaded>
              </Card>
              <Card
                title="Rules"
                aside={alerts.mayCreate && <a href={href("explorer")}>Choose a series for a new rule</a>}
              >
                <RuleTable rules={rows.map(ruleOf)} isBusy={isBusy} onTest={test} onDrop={drop} />
              </Card>
            </>
          )
        }
      </Loaded>
      <Notes notes={rules.data?.notes ?? []} />
    </>
  );
}

function OutcomeNotice({ outcome }: { readonly outcome: Outcome }): JSX.Element {
  const element = useRef<HTMLDivElement>(null);
  // The button may be far down in a long list.
  useEffect(() => void element.current?.scrollIntoView({ block: "nearest" }), [outcome]);
  return (
    <div class="stack" ref={element}>
      {outcome instanceof Error ? (
        <ErrorNotice error={outcome} />
      ) : (
        <>
          <Notice tone={outcome.isRunning ? "info" : "good"} role="alert">
            {outcome.text}
          </Notice>
          <Notes notes={outcome.notes ?? []} />
        </>
      )}
    </div>
  );
}

/** Says what keeps the user from creating a rule. */
function Prerequisites(): JSX.Element | null {
  const { mayCreate, receivers, receiversFile, receiversError } = useConsole().alerts;
  if (!mayCreate) return <p class="muted">Creating and testing rules needs the privilege CREATE_CONTINUOUS_QUERY.</p>;
  if (receiversError !== undefined)
    return (
      <Notice tone="warning">
        <strong>The receivers cannot be loaded.</strong> {sentence(receiversError)}
      </Notice>
    );
  if (receivers.length > 0) return null;
  return (
    <Notice tone="info">
      <p>
        <strong>Alerts need a receiver.</strong> Save the address of your webhook in{" "}
        <code>{receiversFile ?? "alert_receivers_file"}</code>, on each machine of the cluster. No restart is needed.
      </p>
      <Code text={'{"ops": {"webhook": "https://chat.example.com/hook"}}'} />
    </Notice>
  );
}

function NoRules(): JSX.Element {
  const { alerts, may } = useConsole();
  const [receiver = "ops"] = alerts.receivers;
  return (
    <Card title="Rules" aside={!may.monitor && "Seeing the rules of other users needs MONITOR"}>
      <Empty icon="alerts" title="No alert rules yet">
        <p>
          A rule sends a message when a value crosses a limit or a sensor goes silent.{" "}
          <a href={href("explorer")}>Draw a series</a> and click <strong>Create alert</strong>, or run a statement:
        </p>
        <Code
          text={`CREATE ALERT hot ON root.plant.**\nWHEN min_value(temperature) > 90\nOVER 5m NOTIFY ${sqlName(receiver)}`}
        />
      </Empty>
    </Card>
  );
}
