import type { ConsoleSession } from "@ringtide/proto";
import type { JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { asCallError, CallError, call } from "../api/calls.ts";
import type { Polled } from "../api/poll.ts";
import { sentence } from "../ui/format.ts";
import { Loading, Notice } from "../ui/parts.tsx";
import { SetPassword } from "./banners.tsx";

/** The page for a browser without a login: the form, or the reason why the node offers none. */
export function LoginPage({ session }: { readonly session: Polled<ConsoleSession> }): JSX.Element {
  const { data, error, refresh } = session;
  if (data === undefined && error === undefined) return <Loading />;
  const isRefused = error?.code === "NO_PERMISSION";
  return (
    <main class="login">
      <h1 class="brand">
        <img src="console/icon.svg" alt="" /> Ringtide
      </h1>
      {isRefused && <Refusal error={error} />}
      {error !== undefined && !isRefused && (
        <Notice tone="bad" role="alert">
          {sentence(error.message)} This page continues by itself.
        </Notice>
      )}
      {data !== undefined && !isRefused && <LoginForm hasEnded={data.hasEnded === true} onDone={refresh} />}
    </main>
  );
}

/** For a browser that the node does not serve until root has a password. */
function Refusal({ error }: { readonly error: CallError }): JSX.Element {
  return (
    <section class="card">
      <h2>Set a password first</h2>
      <p>Run this statement on a node's own machine, in the shell or in its console. This page then shows the login.</p>
      <SetPassword />
      <p class="muted" role="alert">
        The node refused this browser: {error.message}.
      </p>
    </section>
  );
}

async function logIn(form: HTMLFormElement): Promise<void> {
  await call("login", { body: Object.fromEntries(new FormData(form)) });
  // Without this check, a lost cookie would leave the form as it is, with no explanation.
  if ((await call<ConsoleSession>("session")).login !== undefined) return;
  const message =
    "the password is right, but the login was not kept: allow cookies for this site, and use sticky sessions in a load balancer";
  throw new CallError({ code: "UNAUTHENTICATED", message });
}

function LoginForm({ hasEnded, onDone }: { readonly hasEnded: boolean; readonly onDone: () => void }): JSX.Element {
  const [failure, setFailure] = useState<CallError | undefined>(undefined);
  const [isWaiting, setWaiting] = useState(false);
  const first = useRef<HTMLInputElement>(null);
  const password = useRef<HTMLInputElement>(null);
  useEffect(() => {
    document.title = "Log in · Ringtide";
    first.current?.focus();
  }, []);
  const fail = (thrown: unknown): void => {
    setFailure(asCallError(thrown));
    password.current?.select();
  };
  const submit = (form: HTMLFormElement): void => {
    if (isWaiting) return;
    setWaiting(true);
    setFailure(undefined);
    logIn(form)
      .then(onDone, fail)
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
      <div>
        <h2>Log in to {location.host}</h2>
        <p class="muted">Use your database user and password.</p>
      </div>
      {hasEnded && (
        <Notice tone="warning" role="alert">
          Your login has expired, or your password has changed.
        </Notice>
      )}
      <label>
        User
        <input ref={first} name="user" autocomplete="username" autocapitalize="none" spellcheck={false} required />
      </label>
      <label>
        Password
        <input ref={password} name="password" type="password" autocomplete="current-password" required />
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
