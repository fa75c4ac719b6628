import { type Connection, type Listener, type Net, nullLogger } from "@ringtide/common";
import { netConformance, peerKeyConformance, TestKeys, testKey } from "@ringtide/common/conformance";
import { createMetrics, systemClock } from "@ringtide/common/node";
import { authority, certificatesOf } from "../../../test/support/tls.ts";
import { createGrpcJsNet } from "../src/grpc-js/index.ts";
import { createNet, type NetOptions } from "../src/index.ts";

const environment = (): Omit<NetOptions, "tls"> => ({
  logger: nullLogger,
  metrics: createMetrics(),
  clock: systemClock,
});

async function open(real: Net) {
  const listeners: Listener[] = [];
  const connections: Connection[] = [];
  const net: Net = {
    async listen(address, options) {
      const listener = await real.listen(address, options);
      listeners.push(listener);
      return listener;
    },
    connect(address, options) {
      const connection = real.connect(address, options);
      connections.push(connection);
      return connection;
    },
    resolves: (host) => real.resolves(host),
  };
  return {
    net,
    clock: systemClock,
    host: "127.0.0.1",
    async dispose() {
      for (const connection of connections) connection.close();
      await Promise.all(listeners.map((listener) => listener.close(0)));
    },
  };
}

netConformance("gRPC", () => open(createNet(environment())));

peerKeyConformance("gRPC", () => open(createNet(environment())));

netConformance("gRPC with a pre-shared key", () => {
  const real = createNet(environment());
  const keys = new TestKeys(testKey(1));
  return open({
    ...real,
    listen: (address, options) => real.listen(address, { ...options, keys }),
    connect: (address, options) => real.connect(address, { ...options, keys }),
  });
});

netConformance("gRPC with gzip", () => open(createNet({ ...environment(), compresses: true })));

netConformance("gRPC over TLS", async () => {
  const certificates = await certificatesOf();
  return open(
    createNet({
      ...environment(),
      rulesOf: () => ({ tls: { certificates, isRequired: true, asksCertificate: true } }),
      tls: { certificates, isOptional: false },
    }),
  );
});

netConformance("grpc-js", () => open(createGrpcJsNet(environment())));

netConformance("grpc-js over TLS with gzip", async () => {
  const certificates = await certificatesOf();
  return open(
    createGrpcJsNet({
      ...environment(),
      rulesOf: () => ({ tls: { certificates, isRequired: true, asksCertificate: false } }),
      tls: { authorities: authority.certificate },
      compresses: true,
    }),
  );
});
