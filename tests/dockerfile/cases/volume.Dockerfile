FROM base:1
RUN mkdir /data /logs /more
VOLUME /data /logs
VOLUME ["/more"]
RUN echo kept > /data/file
