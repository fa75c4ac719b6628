/** Windows treats these as devices, even with an extension. */
const DEVICE = /^(?:con|prn|aux|nul|(?:com|lpt)[1-9¹²³]) *(?:\.|$)/i;
const FORBIDDEN_CHARACTER = /[<>:"/\\|?*\p{Cc}]|[. ]$/u;

/** True if Windows rejects this name of a file or directory, or gives it another meaning. */
export function isForbiddenOnWindows(name: string): boolean {
  return DEVICE.test(name) || FORBIDDEN_CHARACTER.test(name);
}
