FROM base:1
USER app
RUN echo $(id -u) $(id -G) $HOME > /tmp/app
USER 1234:5678
RUN echo $(id -u) $(id -g) > /tmp/numbers
USER app:staff
RUN echo $(id -u) $(id -g) > /tmp/group
