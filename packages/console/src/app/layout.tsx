/* The frame around the pages: navigation, settings and banners. */

import type { ConsoleSession } from "@ringtide/proto";
import type { JSX } from "preact";
import { useEffect, useErrorBoundary, useRef, useState } from "preact/hooks";
import { asCallError, type CallError, call, connection } from "../api/calls.ts";
import type { Polled } from "../api/poll.ts";
import { useConsole } from "../ui/context.ts";
import { Code } from "../ui/copy.tsx";
import { useFileDrops } from "../ui/dropped-file.ts";
import { Icon } from "../ui/icon.tsx";
import { Empty, ErrorNotice } from "../ui/parts.tsx";
import { href, isWall, useRoute } from "../ui/route.ts";
import { NoPasswordBanner, OutageBanner } from "./banners.tsx";
import { PAGES, type Page, StartPage } from "./pages.tsx";
import { SettingField, type Settings } from "./settings.tsx";

interface LayoutProps {
  readonly session: Polled<ConsoleSession>;
  readonly settings: Settings;
}

export function Layout({ session, settings }: LayoutProps): JSX.Element {
  const { may, clusterName, hasPassword } = useConsole();
  const route = useRoute();
  const page = PAGES.find(({ name }) => name === route.page);
  const main = useRef<HTMLElement>(null);
  useFileDrops();
  useEffect(() => {
    document.title = `${page?.title ?? "Console"} · ${clusterName} · Ringtide`;
    main.current?.scrollTo(0, 0);
  }, [page, clusterName]);
  if (page !== undefined && isWall(route))
    return (
      <main class="wall">
        <PageView page={page} />
      </main>
    );
  return (
    <div class="layout">
      <header class="side">
        <button type="button" class="button skip" onClick={() => main.current?.focus()}>
          Skip to content
        </button>
        <p class="brand">
          <img src="console/icon.svg" alt="" /> Ringtide
        </p>
        <nav aria-label="Pages">
          {PAGES.filter(({ needs }) => needs === undefined || may[needs]).map(({ name, title }) => (
            <a key={name} href={href(name)} aria-current={name === page?.name ? "page" : undefined}>
              <Icon name={name} />
              {title}
            </a>
          ))}
        </nav>
      </header>
      <main ref={main} tabIndex={-1} class={`stack page-${page?.name ?? "start"}`}>
        {session.error !== undefined && <OutageBanner error={session.error} sinceMs={session.atMs ?? 0} />}
        <div class="page-head">
          <h1>{page?.title ?? "Console"}</h1>
          {!hasPassword && <NoPasswordBanner />}
        </div>
        {page === undefined ? <StartPage /> : <PageView key={page.name} page={page} />}
      </main>
      <Footer session={session} settings={settings} />
    </div>
  );
}

function PageView({ page: { View, needs } }: { readonly page: Page }): JSX.Element {
  const { may, user } = useConsole();
  const [failure] = useErrorBoundary(reportError);
  if (failure !== undefined) return <ErrorNotice error={asCallError(failure)} />;
  if (needs === undefined || may[needs]) return <View />;
  return (
    <Empty icon="info" title="This page needs the privilege MONITOR">
      <p>An administrator can grant it:</p>
      <Code text={`GRANT USER "${user.replaceAll(/["\\]/g, "$&$&")}" PRIVILEGES MONITOR ON root`} />
    </Empty>
  );
}

function Footer({ session, settings }: LayoutProps): JSX.Element {
  const { user, node, clusterName, hasPassword } = useConsole();
  const [failure, setFailure] = useState<CallError | undefined>(undefined);
  const logOut = (): void => {
    connection.dispatchEvent(new Event("logout"));
    call("logout", { body: {} }).then(session.refresh, (thrown: unknown) => setFailure(asCallError(thrown)));
  };
  return (
    <footer class="side">
      <SettingField label="Time zone" of={settings.zone} />
      <SettingField label="Theme" of={settings.chosenTheme} />
      <div class="user">
        <strong>{user}</strong>
        {hasPassword && (
          <button type="button" class="button" onClick={logOut}>
            Log out
          </button>
        )}
      </div>
      {failure !== undefined && <p role="alert">You are still logged in: {failure.message}.</p>}
      <p class="muted">
        {clusterName} · node {node} · {session.data?.release}
      </p>
    </footer>
  );
}
