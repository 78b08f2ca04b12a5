FROM base:1
COPY a.txt /lib/
COPY dir /bin/extra
