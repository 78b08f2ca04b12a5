FROM base:1
COPY dir /content
COPY dir/ /tmp/
COPY dir/sub a.txt /mixed/
