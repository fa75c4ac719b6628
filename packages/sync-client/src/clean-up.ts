import type { Logger } from "@ringtide/common";

/** Removes what the work has needed, also when that fails. An error of the work comes first. */
export async function cleaningUp<T>(
  logger: Logger,
  work: () => Promise<T>,
  cleanUp: () => Promise<unknown>,
): Promise<T> {
  let result: T;
  try {
    result = await work();
  } catch (error) {
    await cleanUp().catch((left: unknown) => {
      logger.debug("what a failed attempt has needed stays until the next one", { reason: String(left) });
    });
    throw error;
  }
  await cleanUp();
  return result;
}
