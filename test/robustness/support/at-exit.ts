const cleanups = new Set<() => void>();

process.on("exit", () => {
  // Reverse order kills processes before their directories are removed.
  for (const cleanup of [...cleanups].reverse()) {
    try {
      cleanup();
    } catch (error) {
      console.error(error); // the other cleanups still run
    }
  }
});

/** Runs `cleanup`, which must be synchronous, when this process exits. The returned function cancels that. */
export function atExit(cleanup: () => void): () => void {
  const own = () => cleanup();
  cleanups.add(own);
  return () => cleanups.delete(own);
}
