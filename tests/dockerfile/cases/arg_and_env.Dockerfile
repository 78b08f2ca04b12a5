# options: arg:NAME=argument
FROM base:1
ARG NAME
RUN echo $NAME > /before
ENV NAME=variable
RUN echo $NAME > /after
