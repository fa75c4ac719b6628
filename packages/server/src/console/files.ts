/** Serves the files of the web console, which `scripts/distribution/console.ts` bundles before the node starts. */
import { createHash } from "node:crypto";
import { readFile, stat } from "node:fs/promises";
import { join, resolve } from "node:path";
import { type Address, addressText, type Config } from "@ringtide/common";
import { acceptsGzip, type HttpResponse, type PublicRoute, textResponse } from "@ringtide/http";

/** Both the installed package and a checkout keep the console beside their bundled programs. */
const isBundled = import.meta.filename.endsWith(".js");
const BUNDLE = resolve(import.meta.dirname, isBundled ? "../console" : "../../../../.tsbuild/dist/console");

const MISSING = BUNDLE.endsWith("/.tsbuild/dist/console")
  ? "the console has not been built: run 'npm run build:console' in this node's checkout, then reload this page"
  : "the files of the console are missing from this installation: install the package again";

const TYPES: Readonly<Record<string, string>> = {
  "index.html": "text/html",
  "app.js": "text/javascript",
  "shared.js": "text/javascript",
  "alerts.js": "text/javascript",
  "dashboards.js": "text/javascript",
  "explorer.js": "text/javascript",
  "import.js": "text/javascript",
  "sql.js": "text/javascript",
  "app.css": "text/css",
  "icon.svg": "image/svg+xml",
  "THIRD-PARTY-LICENSES.txt": "text/plain",
};

const POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  // The editor creates a style element, and draws its underlines with data URLs.
  "style-src 'self' 'unsafe-inline'",
  "img-src 'self' data:",
  "connect-src 'self'",
  "form-action 'self'",
  "base-uri 'none'",
  "frame-ancestors 'none'",
];

const HEADERS = {
  // The names are the same in every release, so the browser must check that its copy is current.
  "cache-control": "no-cache",
  vary: "Accept-Encoding",
  "content-security-policy": POLICY.join("; "),
  "x-frame-options": "DENY",
  // With "no-referrer", a form would send "Origin: null" and be refused as foreign.
  "referrer-policy": "same-origin",
};

interface Content {
  readonly bytes: Uint8Array;
  /** A hash, so that the nodes behind a load balancer agree on it. */
  readonly etag: string;
}

/** Returns a function that reads the file, from memory until it is replaced. It gives undefined for a missing file. */
function cachedFile(path: string): () => Promise<Content | undefined> {
  let cached: { readonly version: string; readonly content: Promise<Content> } | undefined;
  const read = async (): Promise<Content> => {
    const bytes = await readFile(path);
    return { bytes, etag: `"${createHash("sha256").update(bytes).digest("base64url").slice(0, 22)}"` };
  };
  return async () => {
    try {
      const { ino, ctimeMs, size } = await stat(path);
      const version = `${ino} ${ctimeMs} ${size}`;
      if (cached?.version !== version) cached = { version, content: read() };
      return await cached.content;
    } catch (error) {
      cached = undefined;
      if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
      throw error;
    }
  };
}

function fileRoute(directory: string, name: string, type: string): PublicRoute {
  const [plain, gzipped] = [cachedFile(join(directory, name)), cachedFile(join(directory, `${name}.gz`))];
  return {
    path: name === "index.html" ? "/" : `/console/${name}`,
    methods: ["GET"],
    isPublic: true,
    async handle(request): Promise<HttpResponse> {
      const isGzipped = acceptsGzip(request);
      const content = await (isGzipped ? gzipped : plain)();
      if (content === undefined) return textResponse(503, MISSING);
      const { bytes, etag } = content;
      const headers = {
        ...HEADERS,
        etag,
        "content-type": `${type}; charset=utf-8`,
        "content-length": String(bytes.length),
        ...(isGzipped && { "content-encoding": "gzip" }),
      };
      // The header is a list, and a proxy may have marked the tag as weak.
      const isCurrent = request.header("if-none-match")?.includes(etag) === true;
      return isCurrent ? { status: 304, headers } : { status: 200, headers, body: bytes };
    },
    errorResponse: (_, status) => textResponse(status, "failed to read a file of the console: see the node's log"),
  };
}

/** Returns the routes of `/` and of the files that it loads. They contain no data, so they need no login. */
export function consoleFileRoutes(directory = BUNDLE): readonly PublicRoute[] {
  return Object.entries(TYPES).map(([name, type]) => fileRoute(directory, name, type));
}

/** Returns the URL for the log. No browser can open a wildcard address, so the node's own address replaces it. */
export function consoleUrl({ host, port }: Address, config: Pick<Config, "clusterRpcIp" | "tls">): string {
  const address = { host: /^[0.:]+$/.test(host) ? config.clusterRpcIp : host, port };
  return `${config.tls === "required" ? "https" : "http"}://${addressText(address)}/`;
}
