FROM base:1
ENV NAME=world
RUN cat <<ONE > /one && cat <<'TWO' > /two
hello $NAME
ONE
hello $NAME
TWO
