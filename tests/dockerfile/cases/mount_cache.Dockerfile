FROM base:1
RUN --mount=type=cache,id=comparison,target=/var/cache/tool echo warm > /var/cache/tool/file
RUN --mount=type=cache,id=comparison,target=/other,sharing=locked cp /other/file /from-cache
