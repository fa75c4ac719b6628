/**
 * Flags of Node.js for the processes that run tests or simulator seeds. They keep thousands of modules alive and discard
 * many buffers, so with the defaults V8 spends a seventh of their CPU time on full collections that free little.
 */
export const HEAP_FLAGS: readonly string[] = [
  "--external-memory-accounted-in-global-limit",
  "--initial-old-space-size=768",
  "--min-semi-space-size=16",
];
