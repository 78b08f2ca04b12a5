FROM base:1
RUN --network=none touch /offline
