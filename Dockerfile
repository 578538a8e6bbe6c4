# The image of operator, node and the command line tool rdb, for every architecture that the public Node.js image has:
#   npm ci && npm run image -- --bundles build/image
#   docker buildx build --platform linux/amd64,linux/arm64 -t rdb.dev/r-db:VERSION .
# The bundles are the same for all architectures. `npm run image` alone makes a smaller image for this
# machine's, without Docker; a test compares the settings of the two.
# The base has no digest yet. RELEASING.md describes how to add it.
ARG BASE=node:26.15.1-bookworm-slim
FROM ${BASE}
# The C library gives freed memory back at once: by default a node would keep a hundred megabytes and more of it.
ENV PATH=/usr/local/bin:/usr/bin:/bin:/app \
    NODE_ENV=production \
    MALLOC_ARENA_MAX=2 \
    MALLOC_MMAP_THRESHOLD_=131072 \
    MALLOC_TRIM_THRESHOLD_=131072
COPY build/image/ /app/
WORKDIR /app
USER 65532:65532
ENTRYPOINT ["node", "/app/rdb.mjs"]
