import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { constants, getPriority, tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { createInlineCompute } from "@ringtide/common";
import {
  clockConformance,
  computeConformance,
  diskConformance,
  httpConformance,
  kvConformance,
  loggerConformance,
  metricsConformance,
  randomConformance,
} from "@ringtide/common/conformance";
import {
  createCompute,
  createDisk,
  createLogger,
  createMetrics,
  holdingClock,
  openLevelKv,
  systemClock,
  systemRandom,
} from "@ringtide/common/node";
import { systemHttp } from "@ringtide/common/node/http";
import { expect, it } from "vitest";

const dispose = async () => undefined;

function temporary() {
  const directory = mkdtempSync(join(tmpdir(), "ringtide-ports-"));
  return { directory, dispose: async () => rmSync(directory, { recursive: true, force: true }) };
}

clockConformance("system", async () => ({ clock: systemClock, dispose }));
clockConformance("holding", async () => ({ clock: holdingClock, dispose }));
randomConformance("system", async () => ({ random: systemRandom, dispose }));
diskConformance("file system", async () => ({ disk: createDisk(), ...temporary() }));
httpConformance("system", async () => {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return {
    http: systemHttp,
    async serve(handler) {
      server.on("request", (request, response) => {
        const url = new URL(request.url ?? "", origin);
        void text(request).then(async (body) => {
          const status = await handler({ url, headers: request.headers as Record<string, string>, body });
          if (status === undefined) response.destroy();
          else response.writeHead(status, { location: "/moved" }).write("a body that never ends");
        });
      });
      return origin;
    },
    dispose: async () => server.close().closeAllConnections(),
  };
});
kvConformance("LevelDB", async () => {
  const { directory, dispose } = temporary();
  return { open: openLevelKv, directory: join(directory, "kv"), dispose };
});
computeConformance("worker threads", async () => {
  const compute = createCompute({ threads: 2 });
  return { compute, dispose: () => compute.close() };
});
computeConformance("inline", async () => ({
  compute: createInlineCompute({ disk: createDisk(), clock: systemClock }),
  dispose,
}));
metricsConformance("prom-client", async () => ({ metrics: createMetrics(), dispose }));

it.runIf(process.platform === "linux")("runs worker threads at a lower priority than the event loop", async () => {
  const compute = createCompute({ threads: 1 });
  const own = getPriority();
  try {
    const priority = await compute.run({ module: "node:os", name: "getPriority" }, 0);
    expect(priority).toBe(Math.max(own, constants.priority.PRIORITY_BELOW_NORMAL));
    expect(getPriority()).toBe(own);
  } finally {
    await compute.close();
  }
});

it("draws any number of random numbers, also when the function is optimized", () => {
  expect(() => {
    for (let i = 0; i < 3_000_000; i++) systemRandom.uint32();
  }).not.toThrow();
});

for (const sync of [true, false]) {
  loggerConformance(`pino, ${sync ? "synchronous" : "in the background"}`, async () => {
    const { directory, dispose } = temporary();
    const path = join(directory, "node.log");
    return {
      logger: createLogger({ level: "info", destination: path, sync }),
      lines: async () => readFileSync(path, "utf8").split("\n").filter(Boolean).map(parseLine),
      dispose,
    };
  });
}

function parseLine(text: string) {
  const { level, message, time: _, ...fields } = JSON.parse(text) as Record<string, unknown>;
  return { level: String(level), message: String(message), fields };
}

it("lets work continue for some milliseconds before it yields", () => {
  for (const clock of [systemClock, holdingClock]) {
    expect(clock.shouldYield(clock.monotonicMs() - 1000)).toBe(true);
    expect(clock.shouldYield(Number.POSITIVE_INFINITY)).toBe(false);
  }
});
