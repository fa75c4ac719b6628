import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { Icon, type IconName } from "./icon.tsx";

const CONFIRMATION_MS = 2000;

/** Browsers offer `navigator.clipboard` only over HTTPS and on localhost, while the older command works everywhere. */
export function copy(text: string): boolean {
  const put = (event: ClipboardEvent): void => {
    event.clipboardData?.setData("text/plain", text);
    event.preventDefault();
    event.stopPropagation();
  };
  document.addEventListener("copy", put, true);
  const isCopied = document.execCommand("copy");
  document.removeEventListener("copy", put, true);
  return isCopied;
}

interface CopyProps {
  readonly text: string | (() => string);
  readonly label?: string;
  readonly icon?: IconName;
}

export function CopyButton({ text, label = "Copy", icon = "copy" }: CopyProps): JSX.Element {
  const [isCopied, setCopied] = useState<boolean | undefined>(undefined);
  useEffect(() => {
    const timer = setTimeout(() => setCopied(undefined), CONFIRMATION_MS);
    return () => clearTimeout(timer);
  }, [isCopied]);
  return (
    <button type="button" class="button" onClick={() => setCopied(copy(typeof text === "string" ? text : text()))}>
      <Icon name={isCopied === true ? "check" : icon} />
      <span aria-live="polite">{isCopied === undefined ? label : isCopied ? "Copied" : "Could not copy"}</span>
    </button>
  );
}

/** A command, statement or configuration that the user can copy. */
export function Code({ text }: { readonly text: string }): JSX.Element {
  // Browsers would otherwise wrap a line after the hyphens of a flag.
  const parts = text.split(/(?<= )(--?[a-z][\w-]{0,20})/);
  return (
    <div class="code">
      <pre>
        {parts.map((part, at) =>
          at % 2 === 0 ? (
            part
          ) : (
            <span key={at} class="flag">
              {part}
            </span>
          ),
        )}
      </pre>
      <CopyButton text={text} />
    </div>
  );
}
