# One node. docs/operations/production.md says how to run it.
FROM --platform=$BUILDPLATFORM mcr.microsoft.com/dotnet/sdk:10.0 AS build
ARG TARGETARCH
WORKDIR /source
COPY . .
RUN dotnet publish src/Cluster.Node -c Release -a "$TARGETARCH" --no-self-contained -p:PublishReadyToRun=true -p:RunAnalyzers=false -o out

FROM mcr.microsoft.com/dotnet/aspnet:10.0
COPY --from=build /source/out /opt/cluster/
COPY deploy/ready /opt/cluster/
RUN ln -s /opt/cluster/Cluster.Node /usr/local/bin/cluster && install -d -o "$APP_UID" -g "$APP_UID" /var/lib/cluster
USER $APP_UID
# The data folder is ./data.
WORKDIR /var/lib/cluster
VOLUME /var/lib/cluster
EXPOSE 7379 8379 4053
HEALTHCHECK --interval=10s --timeout=5s --start-period=5m CMD ["/opt/cluster/ready"]
ENTRYPOINT ["cluster"]
CMD ["node", "-D", "cluster.resp.host=0.0.0.0", "-D", "cluster.resp.announce-host=127.0.0.1"]
