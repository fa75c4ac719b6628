/**
 * Returns a value for NODE_OPTIONS that sets the wall clock of a process to `wallMs`, from where it keeps running. As on
 * a machine with a wrong date, timers are not affected.
 */
export function wallClockOptions(wallMs: number): string {
  const preload = `const now = Date.now; Date.now = () => now() + ${wallMs - Date.now()};`;
  return `${process.env["NODE_OPTIONS"] ?? ""} --import=data:text/javascript,${encodeURIComponent(preload)}`;
}
