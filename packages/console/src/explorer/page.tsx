import { lazy } from "../ui/lazy.tsx";

/** Loaded when it is first shown, which keeps the console's first page small. */
export const ExplorerPage = lazy("The page", async () => (await import("./explorer.tsx")).Explorer);
