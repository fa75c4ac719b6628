import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import { Context } from "../ui/context.ts";
import { Layout } from "./layout.tsx";
import { LoginPage } from "./login.tsx";
import { useSession } from "./session.ts";
import { useSettings } from "./settings.tsx";

/** Shows the login until there is a user, and then the pages. */
export function App(): JSX.Element {
  const session = useSession();
  const settings = useSettings();
  const { data, error } = session;
  // A refusal, unlike an outage, takes the pages away.
  const login = error?.code === "NO_PERMISSION" ? undefined : data?.login;
  const shared = login && {
    ...login,
    zone: settings.zone.value,
    theme: settings.theme,
    isConnected: error === undefined,
  };
  // Each poll brings a new object, which must not redraw the pages unless it differs.
  const context = useMemo(() => shared, [JSON.stringify(shared)]);
  if (context === undefined) return <LoginPage session={session} />;
  return (
    <Context.Provider value={context}>
      <Layout key={context.user} session={session} settings={settings} />
    </Context.Provider>
  );
}
