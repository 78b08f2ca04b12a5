# options: arg:GIVEN=outside arg:EMPTY=
FROM base:1
ARG GIVEN=inside
ARG EMPTY=inside
ARG DEFAULT="two words"
ARG UNSET
RUN echo "$GIVEN|$EMPTY|$DEFAULT|${UNSET-unset}" > /args
ENV KEPT=$GIVEN
