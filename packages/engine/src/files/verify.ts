import { ByteRate, type Clock, type Disk, Pacer } from "@ringtide/common";
import { type DataFiles, findFault, pacedDigester } from "./data-files.ts";

export interface VerifyRequest {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly files: DataFiles;
  /** The file to verify. Default: all files. */
  readonly name?: string;
  readonly signal: AbortSignal;
  /** The read rate limit. Default: none. */
  readonly bytesPerSecond?: number;
}

/** Reads every file completely, and marks those that differ from the manifest. */
export async function verifyFiles(request: VerifyRequest): Promise<void> {
  const { disk, clock, files, name, signal, bytesPerSecond = Number.POSITIVE_INFINITY } = request;
  const pacer = new Pacer(clock);
  const rate = new ByteRate(clock, bytesPerSecond);
  const pause = async (bytes: number) => {
    signal.throwIfAborted();
    await rate.passed(bytes, signal);
    await pacer.pace();
  };
  signal.throwIfAborted();
  for (const file of files.list.filter((one) => name === undefined || one.name === name)) {
    const fault = await findFault(disk, file.path, file.identity, pacedDigester(disk, pause));
    // The file may have been replaced meanwhile.
    if (fault !== undefined && files.list.includes(file)) file.refuse(fault);
  }
}
