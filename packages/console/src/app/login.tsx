import type { ConsoleSession } from "@ringtide/proto";
import type { JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { asCallError, type CallError, call } from "../api/calls.ts";
import type { Polled } from "../api/poll.ts";
import { sentence } from "../ui/format.ts";
import { Loading, Notice } from "../ui/parts.tsx";
import { SetPassword } from "./banners.tsx";

/** The page for a browser without a login: the form, or the reason why the node offers none. */
export function LoginPage({ session }: { readonly session: Polled<ConsoleSession> }): JSX.Element {
  const { data, error, refresh } = session;
  if (data === undefined && error === undefined) return <Loading />;
  return (
    <main class="login">
      <h1 class="brand">
        <img src="console/icon.svg" alt="" /> Ringtide
      </h1>
      {error !== undefined && (
        <Notice tone={error.code === "NO_PERMISSION" ? "warning" : "bad"} role="alert">
          <p>{sentence(error.message)}</p>
          {error.code === "NO_PERMISSION" && <SetPassword />}
          <p>This page continues by itself.</p>
        </Notice>
      )}
      {data !== undefined && error?.code !== "NO_PERMISSION" && <LoginForm onDone={refresh} />}
    </main>
  );
}

function LoginForm({ onDone }: { readonly onDone: () => void }): JSX.Element {
  const [failure, setFailure] = useState<CallError | undefined>(undefined);
  const [isWaiting, setWaiting] = useState(false);
  const first = useRef<HTMLInputElement>(null);
  useEffect(() => {
    document.title = "Log in · Ringtide";
    first.current?.focus();
  }, []);
  const submit = (form: HTMLFormElement): void => {
    if (isWaiting) return;
    setWaiting(true);
    setFailure(undefined);
    call("login", { body: Object.fromEntries(new FormData(form)) })
      .then(onDone, (thrown: unknown) => setFailure(asCallError(thrown)))
      .finally(() => setWaiting(false));
  };
  return (
    <form
      class="card"
      onSubmit={(event) => {
        event.preventDefault();
        submit(event.currentTarget);
      }}
    >
      <label>
        User
        <input ref={first} name="user" autocomplete="username" autocapitalize="none" spellcheck={false} required />
      </label>
      <label>
        Password
        <input name="password" type="password" autocomplete="current-password" required />
      </label>
      {failure !== undefined && (
        <Notice tone="bad" role="alert">
          {sentence(failure.message)}
        </Notice>
      )}
      <button type="submit" class="button primary">
        {isWaiting ? "Logging in…" : "Log in"}
      </button>
      {!isSecureContext && <p class="muted">This connection has no TLS, so the password is sent in plain text.</p>}
    </form>
  );
}
