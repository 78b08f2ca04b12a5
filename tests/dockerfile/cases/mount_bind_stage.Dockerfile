FROM base:1 AS source
RUN mkdir /out && echo built > /out/file
FROM base:1
WORKDIR /work
RUN --mount=from=source,source=/out,target=in cp in/file /from-stage
RUN --mount=type=bind,from=base:1,target=/image cp /image/etc/group /from-image
