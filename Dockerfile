# The container image (docs/guides/containers.md).
#
#   docker build -t coterie .
#
# To compile nothing, add `--build-context programs=DIRECTORY` with the three programs of a build
# for Debian 12. BASE may be any image of Debian 12.
# `--build-arg PLAIN=true` compiles the node once and without training, for slow machines.
ARG BASE=debian:bookworm-slim

FROM ${BASE} AS sources
WORKDIR /coterie
COPY tests/setup tests/setup
RUN tests/setup build && apt-get install -qqy --no-install-recommends dpkg-dev
ARG PLAIN=false
RUN [ "${PLAIN}" = true ] || tests/setup node
COPY . .
# Debian's flags harden the programs. The build type chooses the optimization.
RUN eval "$(DEB_BUILD_MAINT_OPTIONS=hardening=+all DEB_CXXFLAGS_MAINT_STRIP='-g -O2' \
      dpkg-buildflags --export=sh)" \
 && meson setup /build --buildtype=release -Dwerror=false -Djemalloc=enabled -Dcharts=enabled \
 && ninja -C /build node/ports/admin/console/uPlot.js

FROM sources AS build
# More compilers at once need more memory.
ARG JOBS=2
ARG PLAIN=false
RUN cd /build \
 && ninja -j "${JOBS}" coterie cluster-admin \
 && if [ "${PLAIN}" = true ]; then ninja -j "${JOBS}" coterie-node; \
    else /coterie/packaging/build_node /node /build "${JOBS}" && cp /node/coterie-node .; fi \
 && strip coterie-node coterie cluster-admin

FROM scratch AS programs
COPY --from=build /build/coterie-node /build/coterie /build/cluster-admin /

FROM ${BASE}
# A new volume gets the mode of /data, so every user id can make its data directory there.
RUN apt-get update -qq \
 && DEBIAN_FRONTEND=noninteractive apt-get install -qqy --no-install-recommends \
      libcpp-httplib0.11 libcsv3 libexpat1 libhiredis0.14 libicu72 libisal2 libjemalloc2 liblmdb0 \
      liblua5.1-0 liblzf1 librdkafka1 libsodium23 libspdlog1.10 libsqlite3-0 \
      libssl3 libtomlplusplus3 libuv1 libxxhash0 lua-bitop lua-cjson \
 && apt-get clean && rm -rf /var/lib/apt/lists/* \
 && useradd --uid 10001 --user-group --no-log-init --home-dir /data coterie \
 && mkdir /etc/coterie /usr/share/doc/coterie && mkdir -m 1777 /data
COPY --from=programs /coterie-node /coterie /cluster-admin /usr/bin/
COPY packaging/image/node.toml packaging/image/cluster.toml /etc/coterie/
COPY LICENSE /usr/share/doc/coterie/
RUN chmod 644 /etc/coterie/* /usr/share/doc/coterie/*
USER 10001:10001
# This fails if a library is missing.
RUN coterie-node --version && coterie --version && cluster-admin --version

LABEL org.opencontainers.image.title=Coterie org.opencontainers.image.licenses=Apache-2.0
VOLUME /data
WORKDIR /data
EXPOSE 6379 9000 8098 7400 7403
HEALTHCHECK --interval=5s --timeout=10s --start-period=5m \
  CMD ["coterie-node", "--check-ready", "/dev/shm/coterie-url"]
ENTRYPOINT ["coterie-node", "--config", "/etc/coterie/node.toml", "--url-file", "/dev/shm/coterie-url"]
CMD []
