/* A file that is dropped on any page opens the import page, which is loaded on demand and takes it from here. */

import { useEffect } from "preact/hooks";
import { href } from "./route.ts";

const DROPPED = "filesdropped";
let dropped: readonly File[] = [];

/** Leaves alone the drops that an element has handled, such as those on the SQL editor. */
export function useFileDrops(): void {
  useEffect(() => {
    const onDrag = (event: DragEvent): void => {
      if (event.defaultPrevented || event.dataTransfer?.types.includes("Files") !== true) return;
      event.preventDefault();
      if (event.type !== "drop") return;
      dropped = [...event.dataTransfer.files];
      location.hash = href("import");
      dispatchEvent(new Event(DROPPED));
    };
    const listening = new AbortController();
    for (const type of ["dragover", "drop"] as const) addEventListener(type, onDrag, listening);
    return () => listening.abort();
  }, []);
}

/** Calls `take` once for each drop, including one from before the component was ready. */
export function useDroppedFiles(take: (files: readonly File[]) => void, isReady: boolean): void {
  useEffect(() => {
    if (!isReady) return undefined;
    const onDrop = (): void => {
      const files = dropped;
      dropped = [];
      if (files.length > 0) take(files);
    };
    onDrop();
    addEventListener(DROPPED, onDrop);
    return () => removeEventListener(DROPPED, onDrop);
  });
}
