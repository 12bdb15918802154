# One node. docs/operations/production.md says how to run it, and .ci/image tests it.
ARG SDK_IMAGE=mcr.microsoft.com/dotnet/sdk:10.0
ARG BASE_IMAGE=mcr.microsoft.com/dotnet/aspnet:10.0

FROM --platform=$BUILDPLATFORM $SDK_IMAGE AS build
ARG TARGETARCH
WORKDIR /source
COPY . .
RUN dotnet publish src/Cluster.Node -c Release -a "$TARGETARCH" --no-self-contained -p:PublishReadyToRun=true -p:RunAnalyzers=false -o out

FROM $BASE_IMAGE
# NOTICE.txt, beside the program, has the licences of its libraries. The base image has its own.
LABEL org.opencontainers.image.title="Cluster" \
      org.opencontainers.image.description="A sharded, replicated, durable store that speaks the Redis protocol" \
      org.opencontainers.image.authors="The Cluster authors" \
      org.opencontainers.image.licenses="Apache-2.0 AND LicenseRef-NOTICE.txt"
COPY --from=build /source/out /opt/cluster/
COPY deploy/ready /opt/cluster/
COPY hocon /opt/cluster/hocon/
RUN ln -s Cluster.Node /opt/cluster/cluster && ln -s /opt/cluster/Cluster.Node /usr/local/bin/cluster && \
    install -d -o "$APP_UID" -g "$APP_UID" /var/lib/cluster
USER $APP_UID
# The data folder is ./data.
WORKDIR /var/lib/cluster
VOLUME /var/lib/cluster
EXPOSE 7379 8379 4053
HEALTHCHECK --interval=10s --timeout=5s --start-period=5m CMD ["/opt/cluster/ready"]
ENTRYPOINT ["cluster"]
# A new node makes a password for its clients, in data/keep/default.password.
CMD ["start", "-D", "cluster.resp.host=0.0.0.0", "-D", "cluster.resp.announce-host=127.0.0.1"]
