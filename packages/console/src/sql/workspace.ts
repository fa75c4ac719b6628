/* A user's tabs. They outlive the page, and their text is shared with other browser tabs through local storage. */

import type { EditorState } from "@codemirror/state";
import { connection } from "../api/calls.ts";
import type { Style } from "../plot/curve.ts";
import { readStored, writeStored } from "../ui/storage.ts";
import { addToHistory } from "./history.tsx";
import { withoutPasswords } from "./passwords.ts";
import { Run } from "./run.ts";

const MAX_TABS = 20;
/** A browser opens at most six connections to a node, and the other pages need some. */
const MAX_RUNNING = 3;
const SAVE_DELAY_MS = 250;

interface SavedTab {
  readonly id: string;
  readonly text: string;
}

export interface Tab {
  readonly id: string;
  text: string;
  /** Whether `text` has changed since it was last saved. */
  isDirty?: boolean;
  /** Whether the saved text lacks a password that `text` has. */
  hasPassword?: boolean;
  /** The cursor and the undo history. */
  state?: EditorState;
  run?: Run;
  view?: "table" | "plot" | "plan";
  style?: Style;
}

function newTab(text: string): Tab {
  // The editor has no other line breaks, and positions in its text must be valid in this one.
  return { id: Math.random().toString(36).slice(2), text: text.replaceAll(/\r\n?/g, "\n"), isDirty: text !== "" };
}

export class Workspace {
  readonly user: string;
  zone = "UTC";
  tabs: Tab[] = [];
  active: Tab;
  /** The text of the tab that was closed last. */
  closed: string | undefined;
  isStored = true;
  /** Why the last action was refused, or why help with typing is limited. */
  hint: string | undefined;
  onChange: (() => void) | undefined;
  /** The content of local storage when it was last read or written, which tells the changes of others from ours. */
  #saved = new Map<string, string>();
  #timer: number | undefined;

  constructor(user: string) {
    this.user = user;
    this.active = newTab("");
    this.merge();
    const id = readStored(`sql.active.${user}`, (value) => typeof value === "string");
    this.active = this.tabs.find((tab) => tab.id === id) ?? this.active;
  }

  say(hint: string | undefined): void {
    this.hint = hint;
    this.onChange?.();
  }

  edit(tab: Tab, text: string): void {
    tab.text = text;
    tab.isDirty = true;
    this.#timer ??= window.setTimeout(() => this.save(), SAVE_DELAY_MS);
    this.say(undefined);
  }

  show(tab: Tab): void {
    this.active = tab;
    writeStored(`sql.active.${this.user}`, tab.id);
    this.say(undefined);
  }

  /** Shows the text in a new tab, unless a tab has it already or the current one is blank. */
  open(text: string): boolean {
    const fresh = newTab(text);
    const same = text === "" ? undefined : this.tabs.find((tab) => tab.text === fresh.text);
    if (same === undefined) {
      const isBlank = text !== "" && this.active.text.trim() === "" && this.active.run === undefined;
      if (!isBlank && this.tabs.length >= MAX_TABS) {
        this.say(`At most ${MAX_TABS} tabs can be open. Close one first.`);
        return false;
      }
      this.tabs = isBlank ? this.tabs.with(this.tabs.indexOf(this.active), fresh) : [...this.tabs, fresh];
    }
    this.show(same ?? fresh);
    this.save();
    return true;
  }

  close(tab: Tab): void {
    tab.run?.stop();
    if (tab.text.trim() !== "") this.closed = tab.text;
    this.#remember(tab.text);
    const index = this.tabs.indexOf(tab);
    this.tabs = this.tabs.length === 1 ? [newTab("")] : this.tabs.toSpliced(index, 1);
    this.show(this.tabs[index] ?? this.tabs[index - 1] ?? tab);
    this.save();
  }

  reopen(): void {
    if (this.closed !== undefined && this.open(this.closed)) this.closed = undefined;
  }

  /** Runs the whole text, or else the selection, or else the statement at the cursor. */
  run(tab: Tab, isAll: boolean): void {
    if (tab.run?.isRunning === true) this.say("This tab is running a statement. Stop it, or use another tab.");
    else if (this.tabs.filter(({ run }) => run?.isRunning).length >= MAX_RUNNING)
      this.say(`At most ${MAX_RUNNING} tabs can run at once. Stop one first.`);
    else this.#start(tab, isAll);
  }

  #start(tab: Tab, isAll: boolean): void {
    const { text } = tab;
    const { from = 0, to = 0 } = isAll ? { to: text.length } : (tab.state?.selection.main ?? {});
    this.hint = undefined;
    tab.run = new Run({ text, from, to, zone: this.zone }, () => this.onChange?.());
    tab.run.start((sql) => this.#remember(sql));
  }

  #remember(text: string): void {
    if (!addToHistory(this.user, text)) this.isStored = false;
  }

  /** Adopts what other browser tabs have saved, except over text that is not saved yet. */
  merge(): void {
    const isValid = (value: unknown): value is SavedTab[] =>
      Array.isArray(value) && value.every((tab) => typeof tab?.id === "string" && typeof tab.text === "string");
    const stored = readStored(`sql.tabs.${this.user}`, isValid);
    if (stored !== undefined) {
      const [before, now] = [this.#saved, new Map(stored.map(({ id, text }) => [id, text]))];
      const isClosed = ({ id, isDirty, run }: Tab): boolean => before.has(id) && !now.has(id) && !isDirty && !run;
      this.tabs = this.tabs.filter((tab) => !isClosed(tab));
      for (const [id, text] of now) {
        if (before.get(id) === text) continue;
        const own = this.tabs.find((tab) => tab.id === id);
        if (own === undefined) this.tabs.push({ id, text });
        else if (own.isDirty !== true) own.text = text;
      }
      this.#saved = now;
    }
    if (!this.tabs.includes(this.active)) this.active = this.tabs[0] ?? newTab("");
    if (this.tabs.length === 0) this.tabs = [this.active];
    this.onChange?.();
  }

  save(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.merge();
    const saved = this.tabs.map((tab): SavedTab => {
      const text = withoutPasswords(tab.text);
      tab.hasPassword = text !== tab.text;
      return { id: tab.id, text };
    });
    this.isStored = writeStored(`sql.tabs.${this.user}`, saved);
    if (!this.isStored) return;
    this.#saved = new Map(saved.map(({ id, text }) => [id, text]));
    for (const tab of this.tabs) tab.isDirty = false;
  }

  saveChanges(): void {
    if (this.tabs.some(({ isDirty }) => isDirty)) this.save();
  }
}

let current: Workspace | undefined;
addEventListener("storage", () => current?.merge());
addEventListener("pagehide", () => current?.saveChanges());
document.addEventListener("visibilitychange", () => current?.saveChanges());
connection.addEventListener("logout", stopRuns);

function stopRuns(): void {
  for (const { run } of current?.tabs ?? []) run?.stop();
}

/** Returns the user's workspace, and discards that of the previous user with its results. */
export function workspaceOf(user: string): Workspace {
  if (current?.user === user) return current;
  stopRuns();
  current = new Workspace(user);
  return current;
}

/** The beginning of the first line, so that a comment there names the tab. */
export function titleOf(text: string): string {
  const [line = ""] = withoutPasswords(text.trimStart().slice(0, 200)).split("\n", 1);
  return (
    line
      .replace(/^--\s*/, "")
      .slice(0, 80)
      .trim() || "New query"
  );
}
