import { getContainerRuntimeClient } from "testcontainers";

// Otherwise the library would pull its cleanup image (Ryuk) and give it access to the engine. The tests clean up
// themselves.
process.env["TESTCONTAINERS_RYUK_DISABLED"] ??= "true";

/**
 * Returns true if a Docker engine responds. Otherwise reports the tests as skipped, or throws with `CONTAINERS=required
 * npm run test:machine -- containers`.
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
