FROM base:1
RUN echo late:x:77:78::/:/bin/sh >> /etc/passwd
COPY --chown=late a.txt /late
