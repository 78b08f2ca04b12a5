FROM base:1 AS source
RUN mkdir /v1 && echo one > /v1/file
FROM base:1
ARG VERSION=v1
ENV DIR=/srv/$VERSION FILE=a.txt OWNER=app PORT=81
WORKDIR $DIR
COPY --from=source /$VERSION/file ./${VERSION}.txt
COPY --chown=$OWNER $FILE ${DIR}/
EXPOSE $PORT
USER $OWNER
