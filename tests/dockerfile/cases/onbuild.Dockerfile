FROM base:1 AS parent
ONBUILD COPY a.txt /triggered/
ONBUILD RUN echo ran > /triggered/run
ONBUILD ENV TRIGGERED=yes
FROM parent
RUN cp /triggered/run /after
ONBUILD RUN echo later
