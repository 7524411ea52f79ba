# The image of agent pods. Jobs run in it, so set BASE to an image with the site's software. After `make image`:
#   buildah build --build-arg BASE=IMAGE --file deploy/agent.Containerfile --tag rowel-agent .
ARG BASE=standard

# The default base. Another one needs these packages only for jobs with --container-image.
FROM docker.io/library/debian:stable-slim AS standard
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates crun fuse-overlayfs squashfs-tools squashfuse \
    && rm -rf /var/lib/apt/lists/*

FROM ${BASE}
ARG VERSION=unknown
# bin/rowel resolves users through NSS (sssd, LDAP), and needs a glibc at least as new as the build machine's.
# For other base images, set PROGRAM=bin/static/rowel, which reads only /etc/passwd and /etc/group.
ARG PROGRAM=bin/rowel
LABEL org.opencontainers.image.title=rowel-agent org.opencontainers.image.version=$VERSION
COPY ${PROGRAM} /usr/bin/rowel
# Only bin/rowel uses it, for shims and Slurm's commands.
COPY bin/rowel-lite /usr/bin/rowel-lite
ENTRYPOINT ["/usr/bin/rowel"]
