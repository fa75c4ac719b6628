import type { ConsoleAddresses, ConsoleLogin } from "@ringtide/proto";
import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import { Context } from "../ui/context.ts";
import { setRouteUser } from "../ui/route.ts";
import { Layout } from "./layout.tsx";
import { LoginPage } from "./login.tsx";
import { useSession } from "./session.ts";
import { useSettings } from "./settings.tsx";

/** The last response came from the node that is now down. */
function nodesInOutage({ nodes, node: own }: ConsoleLogin): readonly ConsoleAddresses[] {
  return nodes.map((each) => (each.node === own && each.state === "up" ? { ...each, state: "down" } : each));
}

/** Shows the login until there is a user, and then the pages. */
export function App(): JSX.Element {
  const session = useSession();
  const settings = useSettings();
  const { data, error } = session;
  // A refusal, unlike an outage, takes the pages away.
  const login = error?.code === "NO_PERMISSION" ? undefined : data?.login;
  // An expired login keeps its page, because the same user is likely to return.
  if (data !== undefined && data.hasEnded !== true && data.login?.hasPassword !== false) setRouteUser(data.login?.user);
  const shared = login && {
    ...login,
    nodes: error === undefined ? login.nodes : nodesInOutage(login),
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
