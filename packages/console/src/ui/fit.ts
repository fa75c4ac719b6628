import type { RefObject } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";

/**
 * Returns how many of `max` rows or columns an element can show without scrolling. It renders fewer until they fit, and
 * starts again when its size or `content` changes. While `content` is undefined, it returns `max`.
 */
export function useFittingCount(
  box: RefObject<HTMLElement | null>,
  side: "Width" | "Height",
  max: number,
  content: unknown,
): number {
  const [fitted, setFitted] = useState<{ readonly content?: unknown; readonly count?: number }>({});
  const count = content !== undefined && fitted.content === content ? Math.min(max, fitted.count ?? max) : max;
  useLayoutEffect(() => {
    const observer = new ResizeObserver(() => setFitted({}));
    if (box.current !== null) observer.observe(box.current, { box: "border-box" });
    return () => observer.disconnect();
  }, []);
  useLayoutEffect(() => {
    if (box.current === null || content === undefined || count <= 1) return;
    const share = box.current[`client${side}`] / box.current[`scroll${side}`];
    if (share < 1) setFitted({ content, count: Math.max(1, Math.min(count - 1, Math.ceil(count * share))) });
  });
  return count;
}
