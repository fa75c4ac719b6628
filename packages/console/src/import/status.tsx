/* Says where the file's import stands, and offers the next step. */

import type { ImportPreview, ImportState } from "@ringtide/proto";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { asCallError, type CallError, send } from "../api/calls.ts";
import { counted, countText } from "../ui/format.ts";
import { Icon } from "../ui/icon.tsx";
import { ErrorNotice, Notice, Progress } from "../ui/parts.tsx";
import type { Current } from "./current.ts";
import { otherRowsText, plotLink, tableName } from "./preview.tsx";

/** How long the browser may take to start saving a download. */
const DOWNLOAD_MS = 60_000;

export function storedText(written: ImportState["written"], isExact: boolean): string {
  if (written === undefined || written.line === 0)
    return isExact ? "Nothing was stored." : "No row is known to be stored, but the first ones may be.";
  const table = written.table === undefined ? "" : ` of ${written.table}`;
  const rows = `${counted(written.rows, "row")} stored, up to line ${countText(written.line)}${table}.`;
  return `${rows} ${isExact ? "No later row is stored." : "Some later rows may be stored too."}`;
}

/** Turns `2026-04-03T10:00:00.000Z` into `2026-04-03 10:00:00 UTC`. */
function dateText(iso: string): string {
  return iso.replace(/T(.*?)(?:\.0+)?([Z+-].*)/, " $1 $2").replace(/Z$/, "UTC");
}

/** Says where the rows go, such as ` from 2026-04-03 10:00:00 UTC to … into root.plant.hall`. */
function placeText({ tables = [], range }: ImportPreview): string {
  const [device, ...others] = new Set(tables.flatMap(({ into }) => into ?? []));
  const devices = others.length === 0 ? device : counted(others.length + 1, "device");
  const period = range === undefined ? "" : ` from ${range.dates.map(dateText).join(" to ")}`;
  return period + (devices === undefined ? "" : ` into ${devices}`);
}

interface StatusProps {
  readonly state: ImportState;
  readonly change: Current["change"];
  /** The corrections differ from those of the preview. */
  readonly isChanged: boolean;
}

function Running({ state: { step, progress, written }, change }: StatusProps): JSX.Element {
  const label = step === "upload" ? "Uploading" : progress?.isWriting === true ? "Importing" : "Checking";
  return (
    <div class="row">
      <strong role="status">{label}</strong>
      <Progress label={label} done={progress?.bytes ?? 0} total={progress?.totalBytes ?? 0} />
      {written !== undefined && <span>{counted(written.rows, "row")} stored</span>}
      <button type="button" class="button" onClick={() => change("stop")}>
        <Icon name="stop" /> Stop
      </button>
    </div>
  );
}

interface RejectedRowsProps {
  readonly state: ImportState;
  /** The index of the table. */
  readonly table: number;
  readonly rows: number;
}

function RejectedRows({ state, table, rows }: RejectedRowsProps): JSX.Element | null {
  const { id, preview } = state;
  const name = preview?.tables?.[table]?.name ?? state.name;
  const [error, setError] = useState<CallError | undefined>(undefined);
  const save = async (): Promise<void> => {
    const blob = await (await send(`console/import/rejected?id=${id}&table=${table}`, undefined)).blob();
    const url = URL.createObjectURL(blob);
    Object.assign(document.createElement("a"), {
      href: url,
      download: `${name.replaceAll("/", ".")}.failed.csv`,
    }).click();
    setTimeout(() => URL.revokeObjectURL(url), DOWNLOAD_MS);
  };
  if (rows === 0) return null;
  return (
    <>
      <button
        type="button"
        class="button"
        onClick={() => void save().catch((thrown: unknown) => setError(asCallError(thrown)))}
      >
        <Icon name="download" /> Download {counted(rows, "rejected row")}
        {name !== state.name && ` of ${tableName(state, name)}`}
      </button>
      {error !== undefined && <ErrorNotice error={error} />}
    </>
  );
}

export function Status(props: StatusProps): JSX.Element | null {
  const { state, change, isChanged } = props;
  const { step, isRunning, preview, written, result, error } = state;
  if (isRunning || (step === "upload" && error === undefined)) return <Running {...props} />;
  if (preview === undefined) return error === undefined ? <p role="status">The preview was stopped.</p> : null;
  const start = (text: string): JSX.Element => (
    <button
      type="button"
      class="button primary"
      disabled={isChanged || preview.stored === 0}
      onClick={() => change("run")}
    >
      {text}
    </button>
  );
  if (step === "preview")
    return (
      <>
        <p role="status">
          Ready to import <strong>{counted(preview.stored, "row")}</strong>
          {placeText(preview)}. {otherRowsText(preview)} Nothing is stored yet.
        </p>
        <div class="row">
          {start("Import")}
          {isChanged && <span class="muted">Update the preview first.</span>}
        </div>
      </>
    );
  return (
    <>
      <Notice tone={result?.isWhole === true ? "good" : "warning"} role="alert">
        {result === undefined
          ? `The import has stopped. ${storedText(written, !state.mayHaveWrittenMore)}`
          : `Imported ${counted(result.stored, "row")}${placeText(preview)}. ${otherRowsText(result)}`}
      </Notice>
      <div class="row">
        {result === undefined && start("Continue")}
        {Boolean(written?.rows) && (
          <a class={result === undefined ? "button" : "button primary"} href={plotLink(preview)}>
            <Icon name="explorer" /> Open in Explorer
          </a>
        )}
        {(written?.tables ?? [written]).map((counts, table) => (
          <RejectedRows key={table} state={state} table={table} rows={counts?.rejected ?? 0} />
        ))}
      </div>
    </>
  );
}
