FROM base:1
COPY --link dir /linked
