export { askSecret, hasTerminal } from "./ask-secret.ts";
export * from "./clock.ts";
export * from "./compression.ts";
export * from "./compute.ts";
export * from "./config-files.ts";
export * from "./credentials.ts";
export { isOtherDataDirectory, prepareDataDirectory, requireFirstDataDirectory } from "./data-directory.ts";
export { checkWritable, createDisk, type DiskOptions, type FsyncObserver, type RetriedOperation } from "./disk.ts";
export { asDiskError, diskError, NO_HARD_LINKS } from "./disk-errors.ts";
export * from "./garbage-collection.ts";
export * from "./kv.ts";
export * from "./logger.ts";
export { machineMemory, openFileLimit } from "./machine-limits.ts";
export * from "./metrics.ts";
export * from "./nodes-to-ask.ts";
export { isOwnMachine } from "./own-machine.ts";
export * from "./passwords.ts";
export * from "./platform/detached.ts";
export { hasFileModes, hasProcFileSystem, removeFileSync, retrySync, syncNeedsWriteAccess } from "./platform/files.ts";
export {
  absolutePath,
  allowedFileName,
  fileUrlOf,
  pathOfFileUrl,
  requireLocalDirectory,
  withForwardSlashes,
} from "./platform/paths.ts";
export {
  type HeldFile,
  holdFile,
  isRunning,
  type ProcessIdentity,
  rawArguments,
  signalProcess,
  startOfProcess,
} from "./platform/processes.ts";
export * from "./platform/services.ts";
export { pagerSupport, shellQuoted } from "./platform/shell.ts";
export { onSignals, raiseSignal } from "./platform/signals.ts";
export { lowerThreadPriority } from "./platform/thread-priority.ts";
export * from "./private-files.ts";
export * from "./random.ts";
export * from "./run-file.ts";
export * from "./snappy.ts";
export * from "./tls-flags.ts";
