import type { JSX } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import type { Question } from "./run.ts";

/** Asks before a large deletion. The safe button comes first, so it has the focus. */
export function ConfirmDeletion({ question }: { readonly question: Question }): JSX.Element {
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => dialog.current?.showModal(), [question]);
  return (
    <dialog ref={dialog} class="card" aria-label="Delete this data?" onClose={() => question.answer(false)}>
      <h2>Delete this data?</h2>
      <p class="statement">{question.sql}</p>
      <p class="text">{question.warning}</p>
      <form method="dialog" class="row">
        <button type="submit" class="button">
          Cancel
        </button>
        <button type="button" class="button danger" onClick={() => question.answer(true)}>
          Delete
        </button>
      </form>
    </dialog>
  );
}
