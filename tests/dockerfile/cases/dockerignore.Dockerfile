FROM base:1 AS source
RUN mkdir /dir && touch /dir/stage.log /b.txt
FROM scratch
COPY . /context
COPY --from=source /dir /b.txt /stage/
