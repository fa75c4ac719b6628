import type { ComponentType, JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { useConsole } from "./context.ts";
import { Empty, Loading } from "./parts.tsx";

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
    if (loaded === undefined) return <Loading />;
    if (loaded !== "failed") return <loaded.View {...props} />;
    return (
      <Empty icon="warning" title={`${subject} could not be loaded`}>
        <p>{isConnected ? "Reload the page." : "It loads when the node is back."} Your SQL tabs are kept.</p>
      </Empty>
    );
  };
}
