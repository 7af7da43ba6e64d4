# docker build --file deploy/Dockerfile --tag localhost/azimuth .
# For a reproducible image, name the base by its digest and set SOURCE_DATE_EPOCH.
ARG BASE=docker.io/library/node:26-bookworm-slim

FROM ${BASE} AS build
WORKDIR /source
COPY . .
RUN npm ci --ignore-scripts && npm run build && scripts/assemble.sh /opt/azimuth

FROM ${BASE}
LABEL org.opencontainers.image.title=Azimuth org.opencontainers.image.licenses=Apache-2.0
# The list of its npm packages is /opt/azimuth/sbom.cdx.json.
COPY --from=build /opt/azimuth /opt/azimuth
RUN ln -s /opt/azimuth/packages/cli/bin/azimuth.js /usr/local/bin/azimuth \
  && install --directory --owner 10001 --group 10001 /data
# Node.js limits its heap to half of the container's memory. Bodies use the other half.
ENV AZIMUTH_DATA=/data/azimuth
USER 10001:10001
WORKDIR /opt/azimuth
EXPOSE 9000 9004 9005
# A core dump would contain keys and plaintext, and Kubernetes has no setting for this limit.
ENTRYPOINT ["prlimit", "--core=0", "azimuth"]
CMD ["server"]
