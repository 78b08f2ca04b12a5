FROM base:1 AS source
RUN mkdir -p /out/sub && echo x > /out/sub/f && chown -R 5:6 /out/sub && chmod 2751 /out/sub/f \
    && ln -s sub/f /out/link && touch /out/gone
RUN rm /out/gone
FROM scratch
COPY --from=source /out /kept
COPY --from=source --chown=1:2 /out/link /changed
