FROM base:1
COPY *.txt /text/
COPY dir/*/?.md /docs/
COPY [ab].txt optional* /class/
COPY di* /matched/
