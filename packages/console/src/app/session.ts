import type { ConsoleSession } from "@ringtide/proto";
import { useEffect, useRef } from "preact/hooks";
import { call, connection } from "../api/calls.ts";
import { type Polled, usePoll } from "../api/poll.ts";

/** A page whose own request fails asks at once, so this matters only while nothing else is polled. */
const INTERVAL_MS = 5000;
/** The node answers from memory, so a longer wait means that it hangs. */
const TIMEOUT_MS = 4000;

/** Follows the login, and with it whether the serving node responds. */
export function useSession(): Polled<ConsoleSession> {
  const isAsking = useRef(false);
  const session = usePoll(async (signal) => {
    isAsking.current = true;
    return call<ConsoleSession>("session", { signal, timeoutMs: TIMEOUT_MS }).finally(() => {
      isAsking.current = false;
    });
  }, INTERVAL_MS);
  const { refresh, data, error } = session;
  const isLoggedIn = data?.login !== undefined && error === undefined;
  useEffect(() => {
    const check = (): void => {
      if (isLoggedIn && !isAsking.current) refresh();
    };
    connection.addEventListener("lost", check);
    return () => connection.removeEventListener("lost", check);
  }, [isLoggedIn]);
  // After an upgrade of the node, this page's code no longer matches its answers.
  const loadedRelease = useRef(data?.release);
  loadedRelease.current ??= data?.release;
  useEffect(() => {
    if (data?.release !== loadedRelease.current) location.reload();
  }, [data?.release]);
  return session;
}
