FROM base:1
HEALTHCHECK CMD ["test", "-e", "/ready"]
