FROM base:1
COPY --parents dir/sub/c.md a.txt /all/
COPY --parents dir/./sub/*.md /pivot/
