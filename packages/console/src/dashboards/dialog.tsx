/* The dialog and the controls that the forms of dashboards and alerts share. */

import { type ComponentChildren, createPortal, type JSX } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { asCallError, type CallError } from "../api/calls.ts";
import { Icon, type IconName } from "../ui/icon.tsx";
import { ErrorNotice } from "../ui/parts.tsx";

export const MAX_NAME_LENGTH = 100;

interface DialogProps {
  readonly title: string;
  /** The text of the button that submits. */
  readonly action: string;
  readonly isDestructive?: boolean;
  /** The dialog closes if this succeeds. Otherwise it shows the error, and keeps what the user has typed. */
  readonly onSubmit: () => Promise<void>;
  /** Shown below the error. */
  readonly advice?: string | undefined;
  readonly onError?: (error: CallError) => void;
  readonly onClose: () => void;
  readonly children: ComponentChildren;
}

export function Dialog({
  title,
  action,
  isDestructive,
  advice,
  onSubmit,
  onError,
  onClose,
  children,
}: DialogProps): JSX.Element {
  const dialog = useRef<HTMLDialogElement>(null);
  const [error, setError] = useState<CallError | undefined>(undefined);
  const [isBusy, setBusy] = useState(false);
  useLayoutEffect(() => dialog.current?.showModal(), []);
  const close = (): void => dialog.current?.close();
  const fail = (thrown: unknown): void => {
    setBusy(false);
    setError(asCallError(thrown));
    onError?.(asCallError(thrown));
  };
  const submit = (event: Event): void => {
    event.preventDefault();
    if (isBusy) return;
    setBusy(true);
    setError(undefined);
    onSubmit().then(close, fail);
  };
  // Outside the page, whose styles would otherwise apply to the preview.
  return createPortal(
    <dialog ref={dialog} class="card board-dialog" aria-label={title} onClose={onClose}>
      <form class="stack" onSubmit={submit}>
        <h2>{title}</h2>
        {children}
        {error && <ErrorNotice error={error} />}
        {advice && <p>{advice}</p>}
        <div class="row board-actions">
          <Button label="Cancel" onClick={close} />
          <button type="submit" class={`button ${isDestructive ? "danger" : "primary"}`}>
            {isBusy ? "Saving…" : action}
          </button>
        </div>
      </form>
    </dialog>,
    document.body,
  );
}

interface ButtonProps {
  readonly label: string;
  readonly icon?: IconName;
  /** A quiet button shows only its icon. */
  readonly look?: "primary" | "quiet" | "";
  readonly onClick: () => void;
}

export function Button({ label, icon, look = "", onClick }: ButtonProps): JSX.Element {
  const hidden = look === "quiet" ? label : undefined;
  return (
    <button type="button" class={`button ${look}`} title={hidden} aria-label={hidden} onClick={onClick}>
      {icon && <Icon name={icon} />}
      {hidden === undefined && label}
    </button>
  );
}

interface TextFieldProps {
  readonly label: string;
  readonly value: string;
  readonly set: (value: string) => void;
}

export function TextField({ label, value, set }: TextFieldProps): JSX.Element {
  return (
    <label>
      {label}
      <input
        required
        maxLength={MAX_NAME_LENGTH}
        value={value}
        onInput={({ currentTarget }) => set(currentTarget.value)}
      />
    </label>
  );
}
