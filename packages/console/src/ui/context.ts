import type { ConsoleLogin } from "@ringtide/proto";
import { createContext } from "preact";
import { useContext } from "preact/hooks";

/** What every page knows about the user and the cluster. */
export interface ConsoleContext extends ConsoleLogin {
  /** The IANA name of the time zone in which times are shown and typed. */
  readonly zone: string;
  /** Canvas drawings have to be redrawn when this changes. */
  readonly theme: "light" | "dark";
  /** False while the serving node does not respond. The banner then says so, and pages need not. */
  readonly isConnected: boolean;
}

export const Context = createContext<ConsoleContext | undefined>(undefined);

export function useConsole(): ConsoleContext {
  const context = useContext(Context);
  if (context === undefined) throw new Error("a page is rendered outside the application");
  return context;
}
