# Build this image from the repository root: docker build -f raft-kv/deploy/Dockerfile -t raft-kv .

# Both images must use the same Debian release, because the binary links against its libc.
ARG BUILD_IMAGE=rust:1.100-bookworm
ARG BASE_IMAGE=debian:bookworm-slim

FROM $BUILD_IMAGE AS build
WORKDIR /source
COPY . .
RUN cargo install --locked --profile dist --path raft-kv --root /installed --no-track

FROM $BASE_IMAGE
# The health check needs curl.
RUN apt-get update \
    && apt-get install --yes --no-install-recommends curl \
    && rm -rf /var/lib/apt/lists/* \
    && useradd --uid 10001 --user-group raft-kv \
    && install -d -o raft-kv -g raft-kv -m 700 /var/lib/raft-kv
# The release workflow replaces the stage `build` with its archive, which includes the licences.
COPY --from=build /installed/ /usr/local/
USER 10001:10001
WORKDIR /var/lib/raft-kv
VOLUME /var/lib/raft-kv
ENV ETCD_DATA_DIR=/var/lib/raft-kv/data ETCD_LISTEN_METRICS_URLS=http://127.0.0.1:2381
EXPOSE 2379 2380 2380/udp
# Check liveness rather than readiness, because some orchestrators restart unhealthy containers.
HEALTHCHECK --interval=5s --timeout=3s \
    CMD ["curl", "-fsS", "--noproxy", "*", "http://127.0.0.1:2381/livez"]
ENTRYPOINT ["raft-kv"]
