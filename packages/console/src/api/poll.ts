import { useEffect, useRef, useState } from "preact/hooks";
import { asCallError, type CallError } from "./calls.ts";

export interface Polled<T> {
  /** The last answer. It stays while later requests fail. */
  readonly data?: T;
  /** When `data` arrived, by the browser's clock. */
  readonly atMs?: number;
  /** The failure of the last request. */
  readonly error?: CallError;
  /** Asks again now. */
  readonly refresh: () => void;
}

/**
 * Calls `load` now, and again `intervalMs` after each answer. It starts from scratch when `key` changes. A hidden tab
 * sends nothing until it is shown.
 */
export function usePoll<T>(load: (signal: AbortSignal) => Promise<T>, intervalMs: number, key = ""): Polled<T> {
  const [state, setState] = useState<Omit<Polled<T>, "refresh"> & { readonly key: string }>({ key });
  const [round, setRound] = useState(0);
  const latest = useRef(load);
  latest.current = load;
  useEffect(() => {
    const abort = new AbortController();
    const { signal } = abort;
    let timer: number | undefined;
    const ask = async (): Promise<void> => {
      if (document.hidden) return document.addEventListener("visibilitychange", start, { once: true, signal });
      const outcome = await latest.current(signal).then(
        (data) => ({ data, atMs: Date.now() }),
        (thrown: unknown) => ({ error: asCallError(thrown) }),
      );
      if (signal.aborted) return;
      setState((old) => ({ ...("error" in outcome && old.key === key && old), ...outcome, key }));
      timer = window.setTimeout(start, intervalMs);
    };
    const start = (): void => void ask();
    start();
    return () => {
      abort.abort();
      clearTimeout(timer);
    };
  }, [key, round, intervalMs]);
  return { ...(state.key === key && state), refresh: () => setRound((last) => last + 1) };
}
