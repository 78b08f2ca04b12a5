FROM base:1
RUN --mount=type=bind,source=dir,target=/mnt/in cp -r /mnt/in/sub /copied && ! touch /mnt/in/new
RUN --mount=source=a.txt,target=/tmp/a cat /tmp/a > /file
