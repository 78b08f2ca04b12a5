FROM base:1
RUN mkdir /src && touch /src/hidden
RUN --mount=type=bind,source=dir,target=/src,rw touch /src/new && rm /src/top.txt && ls /src > /seen
