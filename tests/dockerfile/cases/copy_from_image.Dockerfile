FROM scratch
COPY --from=base:1 /etc/passwd /etc/gr* /etc/
