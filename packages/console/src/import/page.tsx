import type { ImportState } from "@ringtide/proto";
import type { JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { useConsole } from "../ui/context.ts";
import { useDroppedFiles } from "../ui/dropped-file.ts";
import { bytesText, sentence } from "../ui/format.ts";
import { Card, Empty, ErrorNotice, Loading, Notice } from "../ui/parts.tsx";
import { Corrections, type Draft, draftOf, flagsOfDraft } from "./corrections.tsx";
import { type Current, useCurrent } from "./current.ts";
import { adviceIn, flagsOf } from "./flags.ts";
import { LinesCard, SeriesCard, StoredPlot, TablesCard } from "./preview.tsx";
import { Status, storedText } from "./status.tsx";

export function ImportPage(): JSX.Element {
  const { isConnected } = useConsole();
  const current = useCurrent();
  const { state, remembered, isLoading, pollError, error } = current;
  const [refusal, setRefusal] = useState<string | undefined>(undefined);
  const take = (files: Promise<readonly File[]>): void => {
    const isImporting = state?.step === "import" && state.isRunning;
    setRefusal(isImporting ? "An import is running. Wait for it, or stop it, and then drop the next file." : undefined);
    if (!isImporting) current.choose(files);
  };
  useDroppedFiles(take, !isLoading);
  if (isLoading) return <Loading />;
  const isCutOff = remembered?.isUnfinished === true && (state === undefined || pollError !== undefined);
  return (
    <>
      {refusal !== undefined && (
        <Notice tone="warning" role="alert">
          {refusal}
        </Notice>
      )}
      {error !== undefined && state?.error === undefined && <ErrorNotice error={error} />}
      {isCutOff ? (
        <Notice tone="warning" role="alert">
          {pollError === undefined ? "The node has restarted or has discarded" : "The node does not report on"} the
          import of {remembered.name}. Last known: {storedText(remembered.written, false)} Importing the file again with
          the same corrections completes it, and creates no duplicates.
        </Notice>
      ) : (
        pollError !== undefined && isConnected && <ErrorNotice error={pollError} />
      )}
      {state === undefined && <Chooser onFiles={take} />}
      {state !== undefined && !isCutOff && <FileView key={state.id} state={state} current={current} />}
    </>
  );
}

function Chooser({ onFiles }: { readonly onFiles: Current["choose"] }): JSX.Element {
  const files = useRef<HTMLInputElement>(null);
  const directory = useRef<HTMLInputElement>(null);
  const onChange = ({ currentTarget }: { readonly currentTarget: HTMLInputElement }): void => {
    onFiles(Promise.resolve([...(currentTarget.files ?? [])]));
    // Otherwise the same file could not be chosen again.
    currentTarget.value = "";
  };
  return (
    <div class="card import-drop">
      <Empty icon="import" title="Drop a file here">
        <p>
          CSV files, .xlsx workbooks, a ZIP archive or a directory, up to 2 GiB. You see a preview before anything is
          stored.
        </p>
        <div class="row">
          <button type="button" class="button primary" onClick={() => files.current?.click()}>
            Choose a file
          </button>
          <button type="button" class="button" onClick={() => directory.current?.click()}>
            Choose a directory
          </button>
        </div>
        <input ref={files} type="file" multiple hidden onChange={onChange} />
        <input ref={directory} type="file" {...{ webkitdirectory: true }} hidden onChange={onChange} />
      </Empty>
    </div>
  );
}

function FileView({ state, current }: { readonly state: ImportState; readonly current: Current }): JSX.Element {
  const { name, sizeBytes, step, isRunning, notices, error, preview, written, lines } = state;
  const [typed, setTyped] = useState<Draft | undefined>(undefined);
  const applied = draftOf(state, state.flags);
  const draft = typed ?? applied;
  const isChanged = JSON.stringify(draft) !== JSON.stringify(applied);
  const isImporting = step === "import" && isRunning;
  const mayCorrect = step !== "upload" && !isImporting && !written?.rows;
  useEffect(() => setTyped(undefined), [JSON.stringify(state.flags)]);
  const apply = (next: Draft): void => {
    const flags = flagsOfDraft(next);
    setTyped(draftOf(state, flags));
    current.change("preview", flags);
  };
  const advice = (message: string): JSX.Element | false =>
    mayCorrect && (
      <Advice message={message} onChoose={(flags) => apply(draftOf(state, [...flagsOfDraft(draft), ...flags]))} />
    );
  const close = (
    <button type="button" class="button" disabled={isImporting} onClick={current.close}>
      Choose another file
    </button>
  );
  return (
    <div class={mayCorrect ? "import import-with-form" : "import"}>
      <div class="stack">
        <Card title={`${name} (${bytesText(sizeBytes)})`} aside={close}>
          <Status state={state} change={current.change} isChanged={isChanged} />
          {error !== undefined && (
            <Notice tone="bad" role="alert">
              <Message text={error.message} /> <code>{error.code}</code>
              {advice(error.message)}
            </Notice>
          )}
          {notices.length > 0 && (
            <Notice tone="info">
              <ul class="import-notices" aria-label="Notices">
                {notices.map((notice) => (
                  <li key={notice}>
                    <Message text={notice} />
                    {advice(notice)}
                  </li>
                ))}
              </ul>
            </Notice>
          )}
        </Card>
        {preview !== undefined && Boolean(written?.rows) && !isRunning && <StoredPlot preview={preview} />}
        <TablesCard state={state} />
        {preview !== undefined && preview.series.length > 0 && <SeriesCard preview={preview} />}
        {lines.length > 0 && <LinesCard state={state} />}
      </div>
      {mayCorrect && (
        <Corrections state={state} draft={draft} isChanged={isChanged} onInput={setTyped} onApply={apply} />
      )}
    </div>
  );
}

/** Keeps the names of flags from breaking at their hyphens. */
function Message({ text }: { readonly text: string }): JSX.Element {
  const parts = sentence(text).split(/(?<= )(--[a-z-]{2,20})\b/);
  return (
    <>
      {parts.map((part, at) =>
        at % 2 === 0 ? (
          part
        ) : (
          <code key={at} class="import-flag">
            {part}
          </code>
        ),
      )}
    </>
  );
}

interface AdviceProps {
  readonly message: string;
  readonly onChoose: (flags: readonly string[]) => void;
}

function Advice({ message, onChoose }: AdviceProps): JSX.Element | null {
  const alternatives = adviceIn(message);
  if (alternatives.length === 0) return null;
  return (
    <div class="row">
      {alternatives.map((text) => (
        <button key={text} type="button" class="button" onClick={() => onChoose(flagsOf(text))}>
          Use <code>{text}</code>
        </button>
      ))}
    </div>
  );
}
