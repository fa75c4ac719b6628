import { getContainerRuntimeClient } from "testcontainers";

// Without it, the library would pull an image that removes containers, and hand the engine to it. The tests do that alone.
process.env["TESTCONTAINERS_RYUK_DISABLED"] ??= "true";

/**
 * True when a Docker engine answers. Otherwise prints that the tests are skipped, or fails if nothing may be skipped
 * (`CONTAINERS=required npm run test:machine -- containers`).
 */
export async function hasEngine(): Promise<boolean> {
  try {
    await getContainerRuntimeClient();
    return true;
  } catch (error) {
    const reason = "they need a Docker engine, and none answers";
    if (process.env["CONTAINERS"] === "required")
      throw new Error(`cannot test containers: ${reason}`, { cause: error });
    console.warn(`SKIPPED: the cluster in containers; ${reason}`);
    return false;
  }
}
