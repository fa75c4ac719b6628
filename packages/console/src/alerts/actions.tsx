/* The buttons of a rule or an instance, and the dialogs that they open. */

import type { SaveAlertRequest } from "@ringtide/proto";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { asCallError, CallError, call } from "../api/calls.ts";
import { querySql, type Row } from "../api/sql.ts";
import { Dialog } from "../dashboards/dialog.tsx";
import { useConsole } from "../ui/context.ts";
import type { Rule } from "./rule.ts";
import { pauseSql, replaceSql, resumeSql, sqlName } from "./statement.ts";

/** The state of the user's last action. */
export type Outcome =
  | { readonly text: string; readonly notes?: readonly string[]; readonly isRunning?: true }
  | CallError;

interface Action {
  readonly kind: "Test" | "Pause" | "Resume" | "Edit" | "Drop";
  readonly rule: Rule;
  readonly instance?: string | undefined;
}

export interface Actions {
  readonly isBusy: boolean;
  readonly start: (action: Action) => void;
  /** The page renders it outside the tables, because its row may disappear while it is open. */
  readonly dialog: JSX.Element | undefined;
}

export function useActions(onOutcome: (outcome: Outcome) => void): Actions {
  const [isBusy, setBusy] = useState(false);
  const [dialog, setDialog] = useState<JSX.Element | undefined>(undefined);
  const run = async (sql: string, textOf: (row: Row) => string): Promise<void> => {
    setBusy(true);
    onOutcome({ text: `Running ${sql}…`, isRunning: true });
    onOutcome(await querySql(sql).then(({ rows, notes }) => ({ text: textOf(rows[0] ?? []), notes }), asCallError));
    setBusy(false);
  };
  const start = ({ kind, rule, instance }: Action): void => {
    if (kind === "Test") void run(`TEST ALERT ${sqlName(rule.name)}`, testText);
    else if (kind === "Resume") void run(resumeSql(rule.name, instance), () => `Resumed ${instance ?? rule.name}.`);
    else {
      const Opened = DIALOGS[kind];
      setDialog(<Opened rule={rule} instance={instance} onDone={onOutcome} onClose={() => setDialog(undefined)} />);
    }
  };
  return { isBusy, start, dialog };
}

function testText([receiver, node, status]: Row): string {
  return `Node ${node} sent a test message to ${receiver}, which answered with status ${status}.`;
}

export function ActionButton({ actions, ...action }: Action & { readonly actions: Actions }): JSX.Element {
  const { alerts, user } = useConsole();
  const { kind, rule } = action;
  const mayManage = alerts.mayDrop || rule.user === user;
  const isPossible = {
    Test: alerts.mayCreate && rule.receiver !== "",
    Pause: mayManage,
    Resume: mayManage,
    Edit: mayManage && alerts.mayCreate,
    Drop: mayManage,
  }[kind];
  return (
    <button
      type="button"
      class="button"
      disabled={actions.isBusy || rule.isHidden || !isPossible}
      onClick={() => actions.start(action)}
    >
      {kind}
    </button>
  );
}

interface DialogProps extends Omit<Action, "kind"> {
  readonly onDone: (outcome: Outcome) => void;
  readonly onClose: () => void;
}

const DIALOGS = { Pause: PauseDialog, Edit: EditDialog, Drop: DropDialog };

function invalid(message: string): CallError {
  return new CallError({ code: "SQL_SYNTAX", message });
}

function PauseDialog({ rule, instance, onDone, onClose }: DialogProps): JSX.Element {
  const { zone } = useConsole();
  const [typedInstance, setTypedInstance] = useState("");
  const [end, setEnd] = useState("1h");
  const submit = async (): Promise<void> => {
    const paused = instance ?? (typedInstance === "" ? undefined : typedInstance);
    const sql = pauseSql(rule.name, paused, end.trim());
    if (sql === undefined) throw invalid("enter a duration such as 30m or 2d, or a time as YYYY-MM-DD HH:MM");
    const { notes } = await querySql(sql, { parameters: { zone } });
    onDone({ text: `Paused ${paused ?? rule.name}.`, notes });
  };
  return (
    <Dialog title={`Pause ${rule.name}`} action="Pause" onSubmit={submit} onClose={onClose}>
      <label>
        Duration, or end as YYYY-MM-DD HH:MM ({zone})
        <input value={end} autocapitalize="none" onInput={({ currentTarget }) => setEnd(currentTarget.value)} />
      </label>
      <label>
        Only this device or tag set
        <input
          value={instance ?? typedInstance}
          readOnly={instance !== undefined}
          placeholder="Leave empty to pause the whole rule"
          autocapitalize="none"
          onInput={({ currentTarget }) => setTypedInstance(currentTarget.value)}
        />
      </label>
      <p class="muted">
        An alert that begins during the pause is listed here, and sent only if it still fires afterward.
      </p>
    </Dialog>
  );
}

/** The node runs the rule's query once, and its query timeout usually comes first. */
const SAVE_TIMEOUT_MS = 600_000;
const DROPPED = "ALERT_NOT_FOUND";
const ADVICE: Readonly<Record<string, string>> = {
  ALERT_CONFLICT:
    "To keep both versions, give yours another name. To see the newer one, cancel and edit the rule again.",
  [DROPPED]: "You can restore the rule with your statement.",
};

function EditDialog({ rule, onDone, onClose }: DialogProps): JSX.Element {
  const { user } = useConsole();
  const [text, setText] = useState(replaceSql(rule.statement) ?? rule.statement);
  const [obstacle, setObstacle] = useState("");
  const submit = async (): Promise<void> => {
    const sql = replaceSql(text);
    if (sql === undefined) throw invalid("the statement must begin with CREATE OR REPLACE ALERT");
    // Another zone would shift the rule's hours and weekdays.
    const { name, zone, statement } = rule;
    const body: SaveAlertRequest = { sql, name, zone, ...(obstacle !== DROPPED && { statement }) };
    const { notes } = await call<{ readonly notes: string[] }>("save-alert", { body, timeoutMs: SAVE_TIMEOUT_MS });
    onDone({ text: "Saved the rule.", notes });
  };
  return (
    <Dialog
      title={`Edit ${rule.name}`}
      action={obstacle === DROPPED ? "Restore and save" : "Save"}
      advice={ADVICE[obstacle]}
      onSubmit={submit}
      onError={({ code }) => setObstacle(code)}
      onClose={onClose}
    >
      <label>
        Statement
        <textarea
          rows={7}
          value={text}
          autocapitalize="none"
          spellcheck={false}
          onInput={({ currentTarget }) => setText(currentTarget.value)}
        />
      </label>
      <p class="muted">
        The rule keeps its episodes and its time zone, {rule.zone}. With another name, this rule stays, and a new one is
        created.
        {rule.user !== user && ` You become the owner instead of ${rule.user}, so it will run with your privileges.`}
      </p>
    </Dialog>
  );
}

function DropDialog({ rule, onDone, onClose }: DialogProps): JSX.Element {
  const submit = async (): Promise<void> => {
    const { notes } = await querySql(`DROP ALERT ${sqlName(rule.name)}`);
    onDone({ text: `Dropped ${rule.name}.`, notes });
  };
  return (
    <Dialog title={`Drop ${rule.name}?`} action="Drop rule" isDestructive onSubmit={submit} onClose={onClose}>
      <p class="statement">{rule.statement}</p>
      {rule.receiver !== "" && <p class="muted">The receiver is told that the rule's firing alerts are resolved.</p>}
    </Dialog>
  );
}
