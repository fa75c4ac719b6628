/* The text editor, which asks the node for completions and errors. */

import {
  acceptCompletion,
  autocompletion,
  type CompletionContext,
  type CompletionResult,
  closeCompletion,
} from "@codemirror/autocomplete";
import { defaultKeymap, history, historyKeymap } from "@codemirror/commands";
import { bracketMatching, syntaxTree } from "@codemirror/language";
import { type Diagnostic, linter, lintKeymap } from "@codemirror/lint";
import { EditorState, StateEffect, StateField } from "@codemirror/state";
import { Decoration, EditorView, keymap, lineNumbers, placeholder } from "@codemirror/view";
import type { EditorCompletions, EditorProblem, EditorStatements } from "@ringtide/proto";
import type { JSX } from "preact";
import { useEffect, useLayoutEffect, useRef } from "preact/hooks";
import { asCallError, call, UNREACHABLE } from "../api/calls.ts";
import { countText, sentence } from "../ui/format.ts";
import { sqlLanguage } from "./language.ts";
import { problemOf } from "./run.ts";
import type { Tab, Workspace } from "./workspace.ts";

/** Longer text is not sent to the node while it is typed. */
const MAX_CHECKED_LENGTH = 100_000;
const CHECK_DELAY_MS = 400;

/** The statement whose result is shown, until the text changes. */
interface Ran {
  readonly from: number;
  readonly to: number;
  readonly problem: EditorProblem | undefined;
}

const setRan = StateEffect.define<Ran | undefined>();
const ranField = StateField.define<Ran | undefined>({
  create: () => undefined,
  update(ran, { docChanged, effects }) {
    for (const effect of effects) if (effect.is(setRan)) return effect.value;
    return docChanged ? undefined : ran;
  },
  provide: (field) =>
    EditorView.decorations.from(field, (ran) =>
      Decoration.set(ran === undefined ? [] : Decoration.mark({ class: "sql-ran" }).range(ran.from, ran.to)),
    ),
});

/** Returns undefined if the node gives no answer. The banner reports an outage, and the hint any other reason. */
async function ask<T>(workspace: Workspace, name: string, body: object, signal?: AbortSignal): Promise<T | undefined> {
  try {
    return await call<T>(name, { body, ...(signal !== undefined && { signal }) });
  } catch (thrown) {
    const { code, message } = asCallError(thrown);
    if (signal?.aborted !== true && code !== UNREACHABLE) workspace.say(`Not checked while typing: ${message}.`);
    return undefined;
  }
}

async function problemsOf(workspace: Workspace, { state }: EditorView): Promise<Diagnostic[]> {
  const text = state.doc.toString();
  const isLong = text.length > MAX_CHECKED_LENGTH;
  if (isLong) workspace.say(`Text over ${countText(MAX_CHECKED_LENGTH)} characters is not checked or completed.`);
  const isAsked = !isLong && text.trim() !== "" && !document.hidden;
  const body = { text, zone: workspace.zone };
  const answer = isAsked ? await ask<EditorStatements>(workspace, "statements", body) : undefined;
  const failed = state.field(ranField)?.problem;
  const typed = (answer?.statements ?? []).flatMap(({ problem }) => problem ?? []);
  return [...(failed === undefined ? [] : [failed]), ...typed.filter(({ from }) => from !== failed?.from)].map(
    (problem) => ({ ...problem, message: sentence(problem.message), severity: "error" }),
  );
}

async function completionsOf(workspace: Workspace, context: CompletionContext): Promise<CompletionResult | null> {
  const { state, pos, explicit } = context;
  const isInText = /comment|string/.test(syntaxTree(state).resolveInner(pos, -1).name) && !context.matchBefore(/\.".*/);
  const isInWord = context.matchBefore(/[\p{L}_."][\p{L}\w-]*/u) && !context.matchBefore(/(?:^|[^\w.])\d[\w.]*/);
  if (isInText || !(explicit || isInWord) || state.doc.length > MAX_CHECKED_LENGTH) return null;
  const abort = new AbortController();
  context.addEventListener("abort", () => abort.abort());
  const body = { text: state.doc.toString(), at: pos };
  const answer = await ask<EditorCompletions>(workspace, "complete", body, abort.signal);
  // After a click on Run, the list would stay over the text.
  if (answer === undefined || context.view?.hasFocus === false) return null;
  const { from, options, note } = answer;
  if (note !== undefined) workspace.say(sentence(note));
  const typed = state.sliceDoc(from, pos);
  // The node has filtered the names by what was typed, so they remain valid only while that grows.
  const validFor = (text: string): boolean => note === undefined && text.startsWith(typed) && /^\w*$/.test(text);
  const boosts = { name: 1, keyword: 0, function: -1 };
  return { from, validFor, options: options.map((option) => ({ ...option, boost: boosts[option.type] })) };
}

function stateOf(workspace: Workspace, tab: Tab): EditorState {
  const run = (view: EditorView, isAll: boolean): boolean => {
    closeCompletion(view);
    workspace.run(tab, isAll);
    return true;
  };
  const extensions = [
    [lineNumbers(), history(), bracketMatching(), EditorView.lineWrapping, sqlLanguage, ranField],
    placeholder("Type SQL here. Ctrl+Enter runs it."),
    autocompletion({
      override: [(context) => completionsOf(workspace, context)],
      activateOnCompletion: ({ label }) => label.endsWith("."),
      filterStrict: true,
      // The list follows a round trip, and a key that is pressed after it appears is meant for it.
      interactionDelay: 0,
      icons: false,
      optionClass: ({ type }) => `sql-${type}`,
    }),
    linter((view) => problemsOf(workspace, view), {
      delay: CHECK_DELAY_MS,
      needsRefresh: ({ state, startState }) => state.field(ranField) !== startState.field(ranField),
    }),
    keymap.of([
      { key: "Mod-Enter", run: (view) => run(view, false), shift: (view) => run(view, true) },
      // Without a list of completions, Tab moves the focus as usual.
      { key: "Tab", run: acceptCompletion },
      ...defaultKeymap,
      ...historyKeymap,
      ...lintKeymap,
    ]),
    EditorView.contentAttributes.of({ "aria-label": "SQL", "aria-describedby": "sql-keys", tabindex: "0" }),
    EditorView.updateListener.of(({ state, docChanged }) => {
      tab.state = state;
      if (docChanged && state.doc.toString() !== tab.text) workspace.edit(tab, state.doc.toString());
    }),
  ];
  return EditorState.create({ doc: tab.text, selection: { anchor: tab.text.length }, extensions });
}

export function Editor({ workspace, tab }: { readonly workspace: Workspace; readonly tab: Tab }): JSX.Element {
  const parent = useRef<HTMLDivElement>(null);
  const editor = useRef<EditorView | undefined>(undefined);
  useLayoutEffect(() => {
    tab.state ??= stateOf(workspace, tab);
    const view = new EditorView({ state: tab.state, ...(parent.current !== null && { parent: parent.current }) });
    editor.current = view;
    view.dispatch({ scrollIntoView: true });
    // On a touch screen, the focus would open a keyboard over the page.
    if (!matchMedia("(pointer: coarse)").matches) view.focus();
    return () => view.destroy();
  }, [tab]);
  // Another browser tab may have changed the text.
  useLayoutEffect(() => {
    const view = editor.current;
    if (view !== undefined && view.state.doc.toString() !== tab.text)
      view.dispatch({ changes: { from: 0, to: view.state.doc.length, insert: tab.text } });
  }, [tab, tab.text]);
  const step = tab.run?.shown;
  useEffect(() => {
    const isCurrent = step !== undefined && tab.run?.request.text === tab.text;
    const ran = isCurrent ? { from: step.from, to: step.to, problem: problemOf(step) } : undefined;
    const scroll = ran?.problem === undefined ? [] : [EditorView.scrollIntoView(ran.problem.from)];
    editor.current?.dispatch({ effects: [setRan.of(ran), ...scroll] });
  }, [tab, step, step?.result.error]);
  return <div class="sql-editor" ref={parent} />;
}
