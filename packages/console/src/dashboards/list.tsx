/* The list of dashboards, where they are also created and imported. */

import type { ConsoleDashboard, ConsoleDashboards, Dashboard, DashboardFile } from "@ringtide/proto";
import type { JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import { asCallError, CallError, call } from "../api/calls.ts";
import { usePoll } from "../api/poll.ts";
import { useConsole } from "../ui/context.ts";
import { counted } from "../ui/format.ts";
import { Icon } from "../ui/icon.tsx";
import { Empty, ErrorNotice, Loaded } from "../ui/parts.tsx";
import { href } from "../ui/route.ts";
import { newId, saveDashboard } from "./changes.ts";
import { Button } from "./dialog.tsx";
import { gridOf } from "./grid.ts";
import { DEFAULT_RANGE, rangeText } from "./ranges.ts";
import { SettingsDialog } from "./settings.tsx";

const INTERVAL_MS = 10_000;
/** Well above the node's limit for a dashboard, because a file is indented. */
const MAX_FILE_BYTES = 512 * 1024;
const BLANK: Dashboard = { name: "", range: DEFAULT_RANGE, panels: [] };
/** The version of a file that names none. */
const SQL_OF_0_6 = 6;

/** The node validates the content. */
async function readDashboard(file: File): Promise<DashboardFile> {
  const invalid = (reason: string): CallError =>
    new CallError({
      code: "DASHBOARD_INVALID",
      message: `the file ${file.name} is not an exported dashboard: ${reason}`,
    });
  if (file.size > MAX_FILE_BYTES) throw invalid("it is too large");
  const bytes = new Uint8Array(await file.arrayBuffer());
  try {
    // Windows PowerShell writes UTF-16 with a byte order mark.
    const text = new TextDecoder(bytes[0] === 0xff ? "utf-16le" : "utf-8", { fatal: true }).decode(bytes);
    const dashboard = JSON.parse(text) as DashboardFile;
    return /^\s*\{/.test(text) ? { sqlVersion: SQL_OF_0_6, ...dashboard } : dashboard;
  } catch (thrown) {
    throw invalid(thrown instanceof SyntaxError ? thrown.message : "it is not UTF-8");
  }
}

function Entry({ saved: { id, owner, dashboard } }: { readonly saved: ConsoleDashboard }): JSX.Element {
  const { name, panels, range } = dashboard;
  const { spans, rows } = gridOf(panels, true);
  return (
    <a class="card" href={href("dashboards", { id })}>
      <div class="board-sketch" style={{ gridTemplateRows: rows }} aria-hidden="true">
        {panels.map(({ kind }, at) => (
          <span key={at} style={{ gridColumn: spans[at] }}>
            {kind === "value" ? "123" : <Icon name={kind === "plot" ? "overview" : kind} />}
          </span>
        ))}
      </div>
      <div>
        <h2>{name}</h2>
        <small class="muted">
          {counted(panels.length, "panel")} · {rangeText(range, useConsole())} · {owner}
        </small>
      </div>
    </a>
  );
}

export function DashboardList(): JSX.Element {
  const list = usePoll((signal) => call<ConsoleDashboards>("dashboards", { signal }), INTERVAL_MS);
  const [draft, setDraft] = useState<Dashboard | undefined>(undefined);
  const [error, setError] = useState<CallError | undefined>(undefined);
  const picker = useRef<HTMLInputElement>(null);
  const importFile = async (file: File): Promise<void> => {
    const dashboard = await readDashboard(file);
    try {
      const { id } = await saveDashboard(newId(), 0, dashboard);
      location.hash = href("dashboards", { id });
    } catch (thrown) {
      if (asCallError(thrown).code !== "DASHBOARD_EXISTS") throw thrown;
      setDraft({ ...BLANK, ...dashboard, name: `${dashboard.name} (copy)` });
    }
  };
  const onPick = (input: HTMLInputElement): void => {
    const file = input.files?.[0];
    // Lets the user choose the same file again after correcting it.
    input.value = "";
    setError(undefined);
    if (file !== undefined) importFile(file).catch((thrown: unknown) => setError(asCallError(thrown)));
  };
  return (
    <>
      <div class="row">
        <Button label="New dashboard" icon="plus" look="primary" onClick={() => setDraft(BLANK)} />
        <Button label="Import" onClick={() => picker.current?.click()} />
        <input ref={picker} type="file" accept=".json" hidden onChange={({ currentTarget }) => onPick(currentTarget)} />
      </div>
      {error && <ErrorNotice error={error} />}
      <Loaded of={list}>
        {({ dashboards }) =>
          dashboards.length === 0 ? (
            <Empty icon="dashboards" title="No dashboards yet">
              <p>
                A dashboard shows plots, large values and tables that update themselves. To start one, draw a series in
                the <a href={href("explorer")}>explorer</a> and choose Add to dashboard.
              </p>
            </Empty>
          ) : (
            <div class="board-list">
              {dashboards.map((saved) => (
                <Entry key={saved.id} saved={saved} />
              ))}
            </div>
          )
        }
      </Loaded>
      {draft && (
        <SettingsDialog
          title={draft === BLANK ? "New dashboard" : "Import under another name"}
          initial={draft}
          onClose={() => setDraft(undefined)}
        />
      )}
    </>
  );
}
