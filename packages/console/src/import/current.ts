/* The user's current file. The node does the work, so the page only starts steps and polls their state. */

import type { ImportBeginning, ImportState } from "@ringtide/proto";
import { useEffect, useRef, useState } from "preact/hooks";
import { asCallError, type CallError, call, send } from "../api/calls.ts";
import { usePoll } from "../api/poll.ts";
import { useConsole } from "../ui/context.ts";
import { readStored, writeStored } from "../ui/storage.ts";
import { asOneFile } from "./zip.ts";

const RUNNING_POLL_MS = 300;
const IDLE_POLL_MS = 10_000;
/** Stopping waits for a batch or a stalled upload. */
const CHANGE_TIMEOUT_MS = 20_000;

/** What the browser remembers, so that it can say what was stored even if the node has lost the file. */
interface Remembered extends Pick<ImportState, "id" | "name" | "written"> {
  readonly isUnfinished: boolean;
}

export interface Current {
  readonly remembered: Remembered | undefined;
  /** The last known state. Undefined if there is no file, or the node no longer has it. */
  readonly state: ImportState | undefined;
  /** True until the node has answered for a remembered file. */
  readonly isLoading: boolean;
  /** Why `state` is out of date. */
  readonly pollError: CallError | undefined;
  /** The failure of the user's last action. */
  readonly error: CallError | undefined;
  readonly choose: (files: Promise<readonly File[]>) => void;
  readonly change: (name: "preview" | "run" | "stop", flags?: readonly string[]) => void;
  readonly close: () => void;
}

function isRemembered(value: unknown): value is Remembered {
  return typeof (value as Partial<Remembered> | null)?.id === "string";
}

export function useCurrent(): Current {
  const { user, zone } = useConsole();
  const key = `import.${user}`;
  const [remembered, setRemembered] = useState(() => readStored(key, isRemembered));
  const [state, setState] = useState<ImportState | undefined>(undefined);
  const [error, setError] = useState<CallError | undefined>(undefined);
  const sending = useRef<AbortController | undefined>(undefined);
  const id = remembered?.id;
  const show = (next: ImportState | undefined): void => {
    const isUnfinished = next?.step === "import" && next.result === undefined;
    const kept = next && { id: next.id, name: next.name, written: next.written, isUnfinished };
    writeStored(key, kept ?? null);
    setRemembered(kept);
    setState(next);
  };
  const isBusy = state !== undefined && (state.isRunning || (state.step === "upload" && state.error === undefined));
  const poll = usePoll<Partial<ImportState>>(
    async (signal) => (id === undefined ? {} : call<Partial<ImportState>>(`import/state?id=${id}`, { signal })),
    isBusy ? RUNNING_POLL_MS : IDLE_POLL_MS,
    id,
  );
  useEffect(() => {
    if (poll.data?.id !== undefined) show(poll.data as ImportState);
    else if (poll.data !== undefined) setState(undefined);
  }, [poll.data]);
  const attempt = (act: () => Promise<unknown>): void => {
    setError(undefined);
    // Refreshing also discards a poll that began before the change.
    void act()
      .catch((thrown: unknown) => setError(asCallError(thrown)))
      .then(poll.refresh);
  };
  const post = (name: string, body: object): Promise<ImportState> =>
    call(`import/${name}`, { body, timeoutMs: CHANGE_TIMEOUT_MS });
  const remove = async (): Promise<void> => {
    sending.current?.abort();
    if (state !== undefined) await post("remove", { id });
    show(undefined);
  };
  const upload = async (files: readonly File[]): Promise<void> => {
    await remove();
    const stop = new AbortController();
    sending.current = stop;
    const file = await asOneFile(files);
    if (stop.signal.aborted) return;
    const begun = await post("begin", { name: file.name, sizeBytes: file.size, zone } satisfies ImportBeginning);
    show(begun);
    await send(`console/import/upload?id=${begun.id}`, file, stop.signal).catch((thrown: unknown) => {
      if (!stop.signal.aborted) throw thrown;
    });
  };
  return {
    remembered,
    state,
    isLoading: id !== undefined && state === undefined && (poll.data ?? poll.error) === undefined,
    pollError: poll.error,
    error,
    choose: (files) => attempt(async () => upload(await files)),
    // Nothing is left of a stopped upload.
    change: (name, flags) =>
      attempt(name === "stop" && state?.step === "upload" ? remove : async () => show(await post(name, { id, flags }))),
    close: () => attempt(remove),
  };
}
