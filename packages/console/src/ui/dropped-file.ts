/* A file that is dropped on any page opens the import page, which is loaded on demand and takes it from here. */

import { useEffect } from "preact/hooks";
import { href } from "./route.ts";

const DROPPED = "filesdropped";
let dropped: Promise<readonly File[]> | undefined;

/** Replaces each directory by its files, whose names are then their paths. */
async function filesOf({ files, items }: DataTransfer): Promise<readonly File[]> {
  const entries = Array.from(items, (item) => item.webkitGetAsEntry()).filter((entry) => entry !== null);
  return entries.some(({ isDirectory }) => isDirectory) ? (await Promise.all(entries.map(filesIn))).flat() : [...files];
}

async function filesIn(entry: FileSystemEntry): Promise<readonly File[]> {
  if (!entry.isDirectory) {
    const file = await new Promise<File>((resolve, reject) => (entry as FileSystemFileEntry).file(resolve, reject));
    return [new File([file], entry.fullPath.slice(1))];
  }
  const reader = (entry as FileSystemDirectoryEntry).createReader();
  const files: File[] = [];
  for (;;) {
    const some = await new Promise<FileSystemEntry[]>((resolve, reject) => reader.readEntries(resolve, reject));
    if (some.length === 0) return files;
    for (const one of some) files.push(...(await filesIn(one)));
  }
}

/** Leaves alone the drops that an element has handled, such as those on the SQL editor. */
export function useFileDrops(): void {
  useEffect(() => {
    const onDrag = (event: DragEvent): void => {
      if (event.defaultPrevented || event.dataTransfer?.types.includes("Files") !== true) return;
      event.preventDefault();
      if (event.type !== "drop") return;
      dropped = filesOf(event.dataTransfer);
      location.hash = href("import");
      dispatchEvent(new Event(DROPPED));
    };
    const listening = new AbortController();
    for (const type of ["dragover", "drop"] as const) addEventListener(type, onDrag, listening);
    return () => listening.abort();
  }, []);
}

/** Calls `take` once for each drop, including one from before the component was ready. */
export function useDroppedFiles(take: (files: Promise<readonly File[]>) => void, isReady: boolean): void {
  useEffect(() => {
    if (!isReady) return undefined;
    const onDrop = (): void => {
      const files = dropped;
      dropped = undefined;
      if (files !== undefined) take(files);
    };
    onDrop();
    addEventListener(DROPPED, onDrop);
    return () => removeEventListener(DROPPED, onDrop);
  });
}
