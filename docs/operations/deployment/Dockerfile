# docker build --tag app:0.1.0 .

# Both stages use one Debian release, so that the program finds the C library that it was built for.
ARG DEBIAN=trixie
ARG PROGRAM=app

FROM docker.io/library/rust:1.95-slim-${DEBIAN} AS build
ARG DEBIAN
ARG PROGRAM
WORKDIR /src
COPY . .
# Without `touch`, cargo would not build sources that are older than its cache.
RUN --mount=type=cache,target=/usr/local/cargo/registry,sharing=locked \
    --mount=type=cache,target=/usr/local/cargo/git,sharing=locked \
    --mount=type=cache,id=app-${DEBIAN},target=/src/target,sharing=locked \
    find . \( -path ./target -o -path ./vendor \) -prune -o -type f -exec touch {} + \
    && cargo build --release --locked --bin ${PROGRAM} \
    && install -m 755 target/release/${PROGRAM} /program

FROM docker.io/library/debian:${DEBIAN}-slim
RUN apt-get update \
    && apt-get install --yes --no-install-recommends ca-certificates \
    && rm -rf /var/lib/apt/lists/*
COPY --from=build /program /usr/local/bin/app
RUN install -d -o 10001 -g 10001 /var/lib/app
VOLUME /var/lib/app
# A number, because Kubernetes cannot tell whether a named user is root.
USER 10001:10001
EXPOSE 4000 7400
# Without a shell, so that the program receives SIGTERM.
ENTRYPOINT ["/usr/local/bin/app"]
