FROM scratch
ARG WORD
COPY busybox /bin/busybox
COPY busybox /bin/sh
COPY library /code/modules/library
ENV WORD=$WORD PATH=/bin
CMD ["sh", "-c", "echo $WORD; cat /code/modules/library /code/library"]
