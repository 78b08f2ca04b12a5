# syntax=docker/dockerfile:1
FROM base:1
RUN touch /made
