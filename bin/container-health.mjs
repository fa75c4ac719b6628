// The health check of the image. Prints the response of /ready, and fails while the node is not serving clients.
// container-health.mjs PORT [PAGE]: checks another page, such as /safe-to-stop, and fails unless it returns 200.
import http from "node:http";
import https from "node:https";

const port = Number(process.argv[2]);
const path = process.argv[3] ?? "/ready";

/** Queries this container's node. The certificate is not verified, because loopback cannot be intercepted. */
const ask = ({ get }) =>
  new Promise((resolve, reject) => {
    const request = get({ host: "127.0.0.1", port, path, rejectUnauthorized: false }, (answer) => {
      let text = "";
      answer.on("data", (piece) => {
        text += piece;
      });
      answer.on("end", () => resolve({ isReady: answer.statusCode === 200, text }));
    });
    request.on("error", reject);
  });

// Try TLS first, because a port that requires it logs every plaintext connection.
const { isReady, text } = await ask(https)
  .catch(() => ask(http))
  .catch((error) => ({ isReady: false, text: `${error.message}\n` }));
process.stdout.write(text);
process.exitCode = isReady ? 0 : 1;
