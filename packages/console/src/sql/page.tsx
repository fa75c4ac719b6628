/* The SQL page: tabs, the editor with its buttons, and the result. */

import type { JSX } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { useConsole } from "../ui/context.ts";
import { CopyButton } from "../ui/copy.tsx";
import { Icon } from "../ui/icon.tsx";
import { Empty, Notice } from "../ui/parts.tsx";
import { href, useRoute } from "../ui/route.ts";
import { ConfirmDeletion } from "./confirm.tsx";
import { Editor } from "./editor.tsx";
import { Examples } from "./examples.tsx";
import { followLink } from "./hand-over.ts";
import { HistoryDialog } from "./history.tsx";
import { withoutPasswords } from "./passwords.ts";
import { Results } from "./results.tsx";
import { titleOf, type Workspace, workspaceOf } from "./workspace.ts";

const MOD = /Mac|iPhone|iPad/.test(navigator.userAgent) ? "⌘" : "Ctrl";

interface Props {
  readonly workspace: Workspace;
}

function linkTo(text: string): string {
  return new URL(href("sql", text.trim() === "" ? {} : { q: withoutPasswords(text) }), location.href).href;
}

export function SqlPage(): JSX.Element {
  const { user, zone } = useConsole();
  const workspace = workspaceOf(user);
  workspace.zone = zone;
  const [, setVersion] = useState(0);
  useLayoutEffect(() => {
    workspace.onChange = () => setVersion((version) => version + 1);
    return () => {
      workspace.onChange = undefined;
    };
  }, [workspace]);
  const { page, parameters } = useRoute();
  // A link that finds all tabs in use stays in the address bar, and opens when one is closed.
  useLayoutEffect(() => {
    if (page === "sql") followLink(workspace, parameters);
  }, [location.hash, workspace.tabs.length]);
  const tab = workspace.active;
  const hint = workspace.hint ?? (tab.hasPassword ? "Passwords are left out of saved tabs, history and links." : "");
  return (
    <>
      {!workspace.isStored && (
        <Notice tone="warning" role="alert">
          This browser cannot store your tabs or history, because its storage is full or disabled. Copy your text before
          you reload the page, or close large tabs.
        </Notice>
      )}
      <section class="sql-input" aria-label="Editor">
        <Tabs workspace={workspace} />
        <Editor workspace={workspace} tab={tab} />
        <Toolbar workspace={workspace} />
        <p class="sql-hint" aria-live="polite">
          {hint}
        </p>
      </section>
      <section class="card sql-output" aria-label="Output">
        {tab.run !== undefined ? (
          <Results workspace={workspace} tab={tab} run={tab.run} />
        ) : tab.text.trim() === "" ? (
          <Examples onPick={(sql) => workspace.open(sql)} />
        ) : (
          <Empty icon="play" title="Nothing has run in this tab yet">
            <p>Run executes the selection, or else the statement at the cursor. Separate statements with semicolons.</p>
          </Empty>
        )}
      </section>
    </>
  );
}

function Tabs({ workspace }: Props): JSX.Element {
  const { tabs, active, closed } = workspace;
  const list = useRef<HTMLUListElement>(null);
  useLayoutEffect(() => list.current?.querySelector(".active")?.scrollIntoView({ block: "nearest" }), [active]);
  return (
    <div class="sql-tabs">
      <ul ref={list} aria-label="Tabs">
        {tabs.map((tab) => (
          <li key={tab.id} class={tab === active ? "active" : undefined}>
            <button
              type="button"
              aria-current={tab === active}
              title={titleOf(tab.text)}
              onClick={() => workspace.show(tab)}
            >
              {tab.run?.isRunning === true && <span class="sql-busy" role="img" aria-label="Running:" />}
              {titleOf(tab.text)}
            </button>
            {tab === active && (
              <button type="button" aria-label="Close tab" title="Close tab" onClick={() => workspace.close(tab)}>
                <Icon name="close" />
              </button>
            )}
          </li>
        ))}
      </ul>
      <button
        type="button"
        class="button quiet"
        aria-label="New tab"
        title="New tab"
        onClick={() => workspace.open("")}
      >
        <Icon name="plus" />
      </button>
      {closed !== undefined && (
        <button type="button" class="button quiet" title={titleOf(closed)} onClick={() => workspace.reopen()}>
          Reopen tab
        </button>
      )}
    </div>
  );
}

function Toolbar({ workspace }: Props): JSX.Element {
  const [isHistoryOpen, setHistoryOpen] = useState(false);
  const tab = workspace.active;
  const isRunning = tab.run?.isRunning === true;
  const closeHistory = (text: string | undefined): void => {
    setHistoryOpen(false);
    if (text !== undefined) workspace.open(text);
  };
  return (
    <div class="row sql-toolbar">
      {/* Stop is a button of its own, so that a late click on it cannot run the statement again. */}
      <button type="button" class="button primary" onClick={() => workspace.run(tab, false)}>
        <Icon name="play" /> Run
      </button>
      <button type="button" class="button" onClick={() => workspace.run(tab, true)}>
        Run all
      </button>
      <button
        type="button"
        class={isRunning ? "button danger" : "button"}
        disabled={!isRunning}
        onClick={() => tab.run?.stop()}
      >
        <Icon name="stop" /> Stop
      </button>
      <small id="sql-keys">
        <kbd>{MOD}+Enter</kbd> run <kbd>{MOD}+Shift+Enter</kbd> run all <kbd>Ctrl+Space</kbd> complete <kbd>F8</kbd>{" "}
        next error
      </small>
      <button type="button" class="button" onClick={() => setHistoryOpen(true)}>
        <Icon name="history" /> History
      </button>
      <CopyButton icon="link" label="Copy link" text={() => linkTo(tab.text)} />
      {tab.run?.question !== undefined && <ConfirmDeletion question={tab.run.question} />}
      {isHistoryOpen && <HistoryDialog onClose={closeHistory} />}
    </div>
  );
}
