FROM base:1
USER app
WORKDIR /srv/app
RUN touch mine
