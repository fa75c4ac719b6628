/* A dashboard in the frame of the console, with the controls that change it. */

import type { ConsoleDashboard, Dashboard, DashboardRange } from "@ringtide/proto";
import type { JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import { asCallError } from "../api/calls.ts";
import { useConsole } from "../ui/context.ts";
import { counted } from "../ui/format.ts";
import { Icon } from "../ui/icon.tsx";
import { Empty, ErrorNotice, Notice, Select } from "../ui/parts.tsx";
import { href, replaceRoute } from "../ui/route.ts";
import { type Change, changeSettings, insertPanel, keysOf, movePanel, replacePanel, saveChange } from "./changes.ts";
import { Button } from "./dialog.tsx";
import { gridOf } from "./grid.ts";
import { PanelView } from "./panel.tsx";
import { PanelDialog } from "./panel-form.tsx";
import { rangeChoices, rangeParameters, rangeText } from "./ranges.ts";
import { DeleteDialog, SettingsDialog } from "./settings.tsx";
import { enterWall } from "./wall.tsx";

interface BoardProps {
  readonly saved: ConsoleDashboard;
  /** The viewer's choice, or else the saved range. */
  readonly range: DashboardRange;
  readonly onSaved: (saved: ConsoleDashboard) => void;
}

interface ToolbarProps extends BoardProps {
  readonly isEditing: boolean;
  readonly setEditing: (isEditing: boolean) => void;
  readonly setDialog: (dialog: JSX.Element | undefined) => void;
  readonly onAdd: () => void;
}

function exportJson({ dashboard, sqlVersion }: ConsoleDashboard): void {
  const json = JSON.stringify({ ...dashboard, sqlVersion }, null, 2);
  const link = document.createElement("a");
  link.href = `data:application/json,${encodeURIComponent(`${json}\n`)}`;
  link.download = `${dashboard.name}.json`;
  link.click();
}

function RangeSelect({ saved: { id, dashboard }, range }: Omit<BoardProps, "onSaved">): JSX.Element {
  const clock = useConsole();
  return (
    <Select
      label="Time range"
      options={rangeChoices(dashboard.range).map((each) => [each, rangeText(each, clock)] as const)}
      value={range}
      set={(each) => replaceRoute("dashboards", each === dashboard.range ? { id } : { id, ...rangeParameters(each) })}
    />
  );
}

function Toolbar({ saved, range, onSaved, isEditing, setEditing, setDialog, onAdd }: ToolbarProps): JSX.Element {
  const { dashboard } = saved;
  const close = (): void => setDialog(undefined);
  const save = (changed: Dashboard): Promise<void> =>
    saveChange(saved, changeSettings(dashboard, changed)).then(onSaved);
  const copy = { ...dashboard, name: `${dashboard.name} (copy)` };
  const settingsDialog = <SettingsDialog title="Settings" initial={dashboard} save={save} onClose={close} />;
  const copyDialog = <SettingsDialog title="Save a copy" initial={copy} onClose={close} />;
  return (
    <div class="row board-toolbar">
      <div class="board-title">
        <a class="button quiet" href={href("dashboards")} aria-label="Back to the list">
          <Icon name="left" />
        </a>
        <h2>{dashboard.name}</h2>
      </div>
      <RangeSelect saved={saved} range={range} />
      {isEditing ? (
        <>
          <Button label="Add panel" icon="plus" onClick={onAdd} />
          <Button label="Settings" onClick={() => setDialog(settingsDialog)} />
          <Button
            label="Delete"
            icon="deletions"
            onClick={() => setDialog(<DeleteDialog base={saved} onClose={close} />)}
          />
        </>
      ) : (
        <>
          <Button label="Wall mode" icon="screen" onClick={enterWall} />
          <Button label="Export" icon="download" onClick={() => exportJson(saved)} />
          <Button label="Save a copy" icon="copy" onClick={() => setDialog(copyDialog)} />
        </>
      )}
      {saved.mayChange && (
        <Button
          label={isEditing ? "Done" : "Edit"}
          icon={isEditing ? "check" : "edit"}
          look={isEditing ? "primary" : ""}
          onClick={() => setEditing(!isEditing)}
        />
      )}
    </div>
  );
}

/** Saves the changes that need no dialog, in the order of the clicks. Returns the message about the last one. */
function useChanges({
  saved,
  onSaved,
}: BoardProps): readonly [JSX.Element | undefined, (change: Change, undo?: Change) => void] {
  const [message, setMessage] = useState<JSX.Element | undefined>(undefined);
  const previous = useRef(Promise.resolve());
  const latest = useRef(saved);
  if (saved.revision > latest.current.revision) latest.current = saved;
  const save = async (change: Change, undo: Change | undefined): Promise<void> => {
    latest.current = await saveChange(latest.current, change);
    const focused = document.activeElement;
    onSaved(latest.current);
    setMessage(
      undo && (
        <Notice tone="info" role="alert">
          The panel was removed. <Button label="Undo" onClick={() => apply(undo)} />
        </Notice>
      ),
    );
    // An element loses the focus when it moves.
    if (focused instanceof HTMLElement) requestAnimationFrame(() => focused.focus());
  };
  const apply = (change: Change, undo?: Change): void => {
    setMessage(undefined);
    previous.current = previous.current
      .then(() => save(change, undo))
      .catch((thrown: unknown) => setMessage(<ErrorNotice error={asCallError(thrown)} />));
  };
  const toast = message && (
    <div class="board-message">
      {message}
      <Button look="quiet" icon="close" label="Dismiss" onClick={() => setMessage(undefined)} />
    </div>
  );
  return [toast, apply];
}

export function Board(props: BoardProps): JSX.Element {
  const { saved, range, onSaved } = props;
  const { panels } = saved.dashboard;
  const [isEditing, setEditing] = useState(saved.mayChange && panels.length === 0);
  // The element keeps the revision that the user saw when the dialog opened.
  const [dialog, setDialog] = useState<JSX.Element | undefined>(undefined);
  const [message, apply] = useChanges(props);
  const edit = (at: number): void =>
    setDialog(
      <PanelDialog base={saved} at={at} range={range} onSaved={onSaved} onClose={() => setDialog(undefined)} />,
    );
  const keys = keysOf(panels);
  const { spans } = gridOf(panels, false);
  return (
    <>
      <Toolbar
        {...props}
        isEditing={isEditing}
        setEditing={setEditing}
        setDialog={setDialog}
        onAdd={() => edit(panels.length)}
      />
      {message}
      {saved.hiddenPanels > 0 && (
        <Notice tone="info">Hidden, because you lack the privileges: {counted(saved.hiddenPanels, "panel")}.</Notice>
      )}
      {panels.length === 0 && (
        <Empty icon="dashboards" title="This dashboard has no panels">
          <p>
            Add a panel here, or draw a series in the <a href={href("explorer")}>explorer</a> and choose Add to
            dashboard.
          </p>
        </Empty>
      )}
      <div class="board">
        {panels.map((panel, at) => {
          const key = keys[at] ?? "";
          return (
            <PanelView key={key} panel={panel} range={range} span={spans[at]}>
              {isEditing && (
                <div class="panel-tools">
                  <Button look="quiet" icon="left" label="Move earlier" onClick={() => apply(movePanel(key, -1))} />
                  <Button look="quiet" icon="right" label="Move later" onClick={() => apply(movePanel(key, 1))} />
                  <Button look="quiet" icon="edit" label="Edit panel" onClick={() => edit(at)} />
                  <Button
                    look="quiet"
                    icon="deletions"
                    label="Remove panel"
                    onClick={() => apply(replacePanel(key), insertPanel(panel, at))}
                  />
                </div>
              )}
            </PanelView>
          );
        })}
      </div>
      {dialog}
    </>
  );
}
