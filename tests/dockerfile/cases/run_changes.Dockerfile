FROM base:1
RUN mkdir -p /d/sub && touch /d/sub/old /d/gone && ln -s d /link && mkfifo /fifo
RUN rm -r /d/sub /d/gone /etc/group && mkdir /d/sub && touch /d/sub/new && chmod 4750 /d/sub/new
RUN chown 12:34 /d && echo x > /one && ln /one /two
