FROM base:1
WORKDIR /a
WORKDIR b/../c
RUN pwd > here
COPY a.txt .
WORKDIR /tmp
