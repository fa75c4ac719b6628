/* The statements that a user has run and the tabs that were closed, in local storage. */

import type { JSX } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { useConsole } from "../ui/context.ts";
import { clockText } from "../ui/format.ts";
import { Empty } from "../ui/parts.tsx";
import { readStored, writeStored } from "../ui/storage.ts";
import { withoutPasswords } from "./passwords.ts";

const MAX_ENTRIES = 200;
/** With `MAX_ENTRIES`, this leaves most of the browser's quota to the tabs. */
const MAX_ENTRY_LENGTH = 10_000;

interface Entry {
  readonly text: string;
  readonly atMs: number;
}

function entriesOf(user: string): readonly Entry[] {
  const isValid = (value: unknown): value is Entry[] =>
    Array.isArray(value) && value.every((entry) => typeof entry?.text === "string" && Number.isFinite(entry.atMs));
  return readStored(`sql.history.${user}`, isValid) ?? [];
}

/** Returns false if the browser refuses to store it. */
export function addToHistory(user: string, typed: string): boolean {
  const text = withoutPasswords(typed).trim();
  if (text === "" || text.length > MAX_ENTRY_LENGTH) return true;
  const others = entriesOf(user).filter((entry) => entry.text !== text);
  return writeStored(`sql.history.${user}`, [{ text, atMs: Date.now() }, ...others].slice(0, MAX_ENTRIES));
}

/** `onClose` receives the entry that the user has chosen, if any. */
export function HistoryDialog({ onClose }: { readonly onClose: (text: string | undefined) => void }): JSX.Element {
  const { user, zone } = useConsole();
  const [entries, setEntries] = useState(() => entriesOf(user));
  const [search, setSearch] = useState("");
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => dialog.current?.showModal(), []);
  const words = search.toLowerCase().split(/\s+/);
  const found = entries.filter(({ text }) => words.every((word) => text.toLowerCase().includes(word)));
  const clear = (): void => {
    writeStored(`sql.history.${user}`, []);
    setEntries(entriesOf(user));
  };
  return (
    <dialog
      ref={dialog}
      class="sql-history"
      aria-label="History"
      onClose={({ currentTarget }) => onClose(currentTarget.returnValue || undefined)}
    >
      <div class="row">
        <input
          type="search"
          aria-label="Search history"
          placeholder="Search history"
          onInput={({ currentTarget }) => setSearch(currentTarget.value)}
        />
        <button type="button" class="button" onClick={clear}>
          Clear history
        </button>
        <button type="button" class="button" onClick={() => dialog.current?.close()}>
          Close
        </button>
      </div>
      {found.length === 0 && (
        <Empty icon="history" title={entries.length === 0 ? "The history is empty" : "Nothing matches"}>
          {entries.length === 0 ? "Statements that you run and tabs that you close appear here." : "Try fewer words."}
        </Empty>
      )}
      <div class="sql-picks">
        {found.map(({ text, atMs }) => (
          <button key={text} type="button" onClick={() => dialog.current?.close(text)}>
            <code>{text.slice(0, 500)}</code> <small>{clockText(atMs, zone)}</small>
          </button>
        ))}
      </div>
      <small>
        This browser keeps the last {MAX_ENTRIES} entries of up to {MAX_ENTRY_LENGTH.toLocaleString("en-US")}{" "}
        characters, without passwords.
      </small>
    </dialog>
  );
}
