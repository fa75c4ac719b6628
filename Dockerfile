# An image that runs a node, or any other `ringtide` command. See docs/containers.md.

# Extracts the package manifests, so that the `npm ci` layer stays cached until one of them changes.
FROM node:24-bookworm-slim AS manifests
WORKDIR /build
COPY . .
RUN find . -type f ! -name 'package*.json' ! -name .npmrc -delete && find . -type d -empty -delete

FROM node:24-bookworm-slim AS build
WORKDIR /build
COPY --from=manifests /build .
RUN npm ci
COPY . .
# Installs the package as a user would. It bundles Node, whose headers and manual pages the image does not need.
RUN npm pack \
  && npm install --global --prefix /opt/ringtide ./ringtide-*.tgz \
  && cd /opt/ringtide/lib/node_modules/ringtide/node_modules \
  && rm -r node-linux-*/include node-linux-*/share

FROM debian:bookworm-slim
COPY --from=build /opt/ringtide /opt/ringtide
ENV PATH=/opt/ringtide/bin:$PATH
# A node looks for conf/ and data/ in its working directory. It listens on all addresses, for other containers and the
# health check. Stopping takes at most twice shutdown_grace_ms plus 5 s, which must fit into Docker's 10 s.
# A volume that is mounted at secret/, as in docker-compose.yml, gets its owner from that directory.
WORKDIR /ringtide
RUN useradd --uid 1000 --home-dir /ringtide --no-create-home ringtide \
  && mkdir conf data secret \
  && touch conf/ringtide-cluster.properties \
  && printf '%s\n' bind_address=0.0.0.0 shutdown_grace_ms=2000 influx_port=8086 mqtt_port=1883 \
    >conf/ringtide-engine.properties \
  && chown -R ringtide:ringtide .
USER ringtide
VOLUME /ringtide/data
EXPOSE 1883 6667 8086 9003 9004 15432 18080 40010 40011 55560
# Requests /ready, with or without TLS. `docker inspect` shows the response, which names what the node is waiting for.
HEALTHCHECK --interval=5s --timeout=10s --start-period=1m \
  CMD ["sh", "-c", "cd /opt/ringtide/lib/node_modules/ringtide && exec node_modules/node-linux-*/bin/node bin/container-health.mjs 18080"]
ENTRYPOINT ["ringtide"]
CMD ["start"]
