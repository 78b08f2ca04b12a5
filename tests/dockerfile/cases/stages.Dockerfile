FROM base:1 AS first
RUN mkdir /out && echo one > /out/one
FROM base:1 as second
RUN echo two > /two
FROM scratch
COPY --from=first /out /first
COPY --from=1 /two /second/
