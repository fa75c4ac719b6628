import type { ComponentType, JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { useConsole } from "./context.ts";
import { Empty, Loading } from "./parts.tsx";
import { isWall, useRoute } from "./route.ts";

/** Long enough for the session to find out whether the node is down. */
const WALL_RELOAD_MS = 10_000;

/** Returns a component whose code is loaded when it is first shown. `subject` begins the message about a failure. */
export function lazy<Props extends object>(
  subject: string,
  load: () => Promise<ComponentType<Props>>,
): ComponentType<Props> {
  return function Lazy(props: Props): JSX.Element {
    const { isConnected } = useConsole();
    const [loaded, setLoaded] = useState<{ readonly View: ComponentType<Props> } | "failed" | undefined>(undefined);
    useEffect(() => {
      // Browsers remember that a module failed to load, until the page is reloaded.
      if (loaded === "failed" && isConnected) location.reload();
      if (loaded !== undefined) return;
      load().then(
        (View) => setLoaded({ View }),
        () => setLoaded("failed"),
      );
    }, [isConnected]);
    // Nobody is there to reload a wall screen.
    const mustReload = isWall(useRoute()) && loaded === "failed" && isConnected;
    useEffect(() => {
      const timer = mustReload ? setTimeout(() => location.reload(), WALL_RELOAD_MS) : undefined;
      return () => clearTimeout(timer);
    }, [mustReload]);
    if (loaded === undefined) return <Loading />;
    if (loaded !== "failed") return <loaded.View {...props} />;
    return (
      <Empty icon="warning" title={`${subject} could not be loaded`}>
        <p>{isConnected ? "Reload the page." : "It loads if the node comes back."} Your SQL tabs are kept.</p>
      </Empty>
    );
  };
}
