# options: target=wanted
FROM base:1 AS unused
RUN exit 1
FROM base:1 AS wanted
RUN echo wanted > /stage
FROM missing:1
RUN exit 1
