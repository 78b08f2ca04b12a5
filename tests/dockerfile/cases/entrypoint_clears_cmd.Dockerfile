FROM base:1
ENTRYPOINT ["/bin/echo", "a b"]
