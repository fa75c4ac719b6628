import type { Logger } from "@ringtide/common";

/** Runs `work` and then `cleanUp`, even if `work` fails. If both fail, throws the error of `work`. */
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
      logger.debug("cleanup after a failed attempt failed; leaving it to the next attempt", { reason: String(left) });
    });
    throw error;
  }
  await cleanUp();
  return result;
}
