# options: secret:token=hunter2
FROM base:1
RUN --mount=type=secret,id=token wc -c < /run/secrets/token > /length
RUN --mount=type=secret,id=token,target=/root/.token,required stat -c %a /root/.token > /mode
RUN --mount=type=secret,id=absent test ! -e /run/secrets/absent
