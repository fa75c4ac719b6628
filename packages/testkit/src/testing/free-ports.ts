import { createServer, type Server } from "node:net";

/**
 * The port allocator of all tests.
 *
 * The port of a node that is down looks free, so asking the system is not enough. Each process reserves a block of
 * ports by listening on the first of them until it exits. That also separates two test runs on one machine. The blocks
 * are below the default `http_port`, the ports that `local-cluster.sh` picks, and the ephemeral range.
 */

const HOST = "127.0.0.1";
const FIRST_PORT = 10_000;
const BLOCK_PORTS = 250;
const BLOCKS = 32;
/** The Fetch standard blocks this port, so neither `fetch` nor a browser connects to it. */
const BLOCKED_PORT = 10_080;

/** The first port of this process's block. */
let block: Promise<number> | undefined;
/** Cycles through the block, so that a port is not handed out again before its user has had time to listen on it. */
let nextOffset = 1;
/** The ports that running tests have reserved. */
const reserved = new Set<number>();

/** Listens on a port. Returns undefined if the port is in use. */
function listenOn(port: number): Promise<Server | undefined> {
  return new Promise((resolve, reject) => {
    const server = createServer((socket) => socket.destroy());
    server.once("error", (error: NodeJS.ErrnoException) =>
      error.code === "EADDRINUSE" ? resolve(undefined) : reject(error),
    );
    server.listen({ port, host: HOST, exclusive: true }, () => resolve(server));
  });
}

async function reserveBlock(): Promise<number> {
  for (let first = FIRST_PORT; first < FIRST_PORT + BLOCKS * BLOCK_PORTS; first += BLOCK_PORTS) {
    const reservation = await listenOn(first);
    reservation?.unref();
    if (reservation !== undefined) return first;
  }
  throw new Error(`other processes hold all ${BLOCKS} blocks of test ports: use fewer workers (--maxWorkers)`);
}

async function areFree(first: number, count: number): Promise<boolean> {
  for (let port = first; port < first + count; port++) {
    const server = port === BLOCKED_PORT || reserved.has(port) ? undefined : await listenOn(port);
    if (server === undefined) return false;
    await new Promise((closed) => server.close(closed));
  }
  return true;
}

/** The part of Vitest's test context that a reservation needs. */
interface TestContext {
  onTestFinished(handler: () => void): void;
}

function reserveFor(test: TestContext, first: number, count: number): void {
  for (let port = first; port < first + count; port++) reserved.add(port);
  test.onTestFinished(() => {
    for (let port = first; port < first + count; port++) reserved.delete(port);
  });
}

/**
 * Returns the first of `count` consecutive free ports on the loopback address. With `test`, they stay reserved until it
 * ends. A concurrent test needs that, because others can cycle through the whole block while its nodes are down.
 */
export async function freePorts(count: number, test?: TestContext): Promise<number> {
  if (count >= BLOCK_PORTS) throw new Error(`a test can have at most ${BLOCK_PORTS - 1} consecutive ports`);
  block ??= reserveBlock();
  const first = await block;
  for (let tried = 0; tried < 2 * BLOCK_PORTS; tried += count) {
    const offset = nextOffset + count > BLOCK_PORTS ? 1 : nextOffset;
    nextOffset = offset + count;
    if (!(await areFree(first + offset, count))) continue;
    if (test !== undefined) reserveFor(test, first + offset, count);
    return first + offset;
  }
  throw new Error(`no ${count} consecutive ports are free from ${first} to ${first + BLOCK_PORTS - 1}`);
}

export function freePort(): Promise<number> {
  return freePorts(1);
}
