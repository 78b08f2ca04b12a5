ARG NAME=base TAG=1
ARG FULL=${NAME}:${TAG}
FROM $FULL
RUN echo "[$NAME]" > /hidden
ARG FULL
RUN echo "[$FULL]" > /declared
