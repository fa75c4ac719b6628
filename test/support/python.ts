/** Finds a Python that has the packages of test/e2e/python/requirements.txt, for tests and benchmarks. */
import { spawnSync } from "node:child_process";

/** `FRAMES_PYTHON` names another one than `python3`, such as that of a virtual environment. */
export const PYTHON: string = process.env["FRAMES_PYTHON"] ?? "python3";

export const INSTALL_FRAMES =
  "pip install -r test/e2e/python/requirements.txt, and set FRAMES_PYTHON if that is not python3";

export function hasFrames(): boolean {
  const modules = "['influxdb_client', 'pandas', 'polars', 'pyarrow', 'requests']";
  const check = `import importlib.util, sys; sys.exit(not all(map(importlib.util.find_spec, ${modules})))`;
  return spawnSync(PYTHON, ["-c", check]).status === 0;
}
