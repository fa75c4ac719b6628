/* The alerts, their rules and their history. With series in its URL, the page begins with the form for a new rule. */

import type { JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { useAlertList } from "../pages/firing-alerts.tsx";
import { shellWord } from "../ui/commands.ts";
import { useConsole } from "../ui/context.ts";
import { Code } from "../ui/copy.tsx";
import { compareNames, sentence } from "../ui/format.ts";
import { Card, Empty, ErrorNotice, Loaded, Notes, Notice } from "../ui/parts.tsx";
import { href, replaceRoute, useRoute } from "../ui/route.ts";
import { type Outcome, useActions } from "./actions.tsx";
import { NewRule } from "./form.tsx";
import { Firing, Paused, Pending, RecentEpisodes } from "./instances.tsx";
import { ruleOf } from "./rule.ts";
import { RuleTable } from "./rules.tsx";
import { notifySql } from "./statement.ts";

/** Matches the note of SHOW ALERTS that counts the rules which it does not list. */
const HIDDEN_RULES = /^\d+ alerts? of .* hidden/;

export function AlertsPage(): JSX.Element {
  const { alerts } = useConsole();
  const { parameters } = useRoute();
  const paths = alerts.mayCreate ? parameters.getAll("series") : [];
  const firing = useAlertList("SHOW FIRING ALERTS");
  const ruleList = useAlertList("SHOW ALERTS");
  const rules = ruleList.data?.rows.map(ruleOf).sort((a, b) => compareNames(a.name, b.name)) ?? [];
  const notes = ruleList.data?.notes ?? [];
  const [outcome, setOutcome] = useState<Outcome | undefined>(undefined);
  const show = (result: Outcome): void => {
    setOutcome(result);
    if ("isRunning" in result) return;
    ruleList.refresh();
    firing.refresh();
  };
  const actions = useActions(show);
  const onCreated = (name: string, notes: readonly string[]): void => {
    // The user may have left the page while the statement ran.
    if (location.hash.startsWith(href("alerts"))) replaceRoute("alerts");
    show({ text: `Created ${name}.`, notes });
  };
  return (
    <>
      <Prerequisites />
      {paths.length > 0 && <NewRule key={paths.join()} paths={paths} onCreated={onCreated} />}
      {outcome !== undefined && <OutcomeNotice outcome={outcome} />}
      <Loaded of={ruleList}>
        {() =>
          rules.length === 0 ? (
            paths.length === 0 && <NoRules hasHidden={notes.some((note) => HIDDEN_RULES.test(note))} />
          ) : (
            <>
              <Firing firing={firing} rules={rules} actions={actions} />
              {rules.some(({ pending }) => pending > 0) && <Pending rules={rules} actions={actions} />}
              <Paused rules={rules} actions={actions} />
              <Card
                title="Rules"
                aside={alerts.mayCreate && <a href={href("explorer")}>Choose a series for a new rule</a>}
              >
                <RuleTable rules={rules} actions={actions} />
              </Card>
            </>
          )
        }
      </Loaded>
      <Notes notes={notes} />
      <RecentEpisodes />
      {actions.dialog}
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

/** Says what keeps the user from creating a rule, or from being notified. */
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
        <strong>There is no receiver yet, so alerts notify nobody.</strong> To add and test a webhook, run this on each
        machine of the cluster. With --help, it explains e-mail, Teams, Discord, Telegram, ntfy and Alertmanager.
      </p>
      <Code text={`sbin/add-receiver.sh ops webhook --file ${shellWord(receiversFile ?? "ALERT_RECEIVERS_FILE")}`} />
    </Notice>
  );
}

function NoRules({ hasHidden }: { readonly hasHidden: boolean }): JSX.Element {
  const { alerts } = useConsole();
  const [receiver = ""] = alerts.receivers;
  return (
    <Card title="Rules">
      <Empty icon="alerts" title={hasHidden ? "You have no alert rules of your own" : "No alert rules yet"}>
        <p>
          A rule sends a message when a value crosses a limit or a sensor goes silent.{" "}
          <a href={href("explorer")}>Draw a series</a> and click <strong>Create alert</strong>, or run a statement:
        </p>
        <Code
          text={`CREATE ALERT hot ON root.plant.**\nWHEN last_value(temperature) > 90\nOVER 5m FOR 5m${notifySql(receiver)}`}
        />
      </Empty>
    </Card>
  );
}
