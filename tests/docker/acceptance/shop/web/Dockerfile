FROM postgres:test
ARG GREETING
COPY --chmod=755 visit /www/cgi-bin/
RUN echo "$GREETING" > /www/greeting
EXPOSE 8080
ENTRYPOINT ["httpd", "-f", "-p", "8080", "-h", "/www"]
STOPSIGNAL SIGTERM
