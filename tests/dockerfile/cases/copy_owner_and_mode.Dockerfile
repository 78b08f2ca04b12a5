FROM base:1
COPY --chown=app a.txt /owned/by/name
COPY --chown=app:staff dir /group
COPY --chown=7 a.txt /number
COPY --chown=7:8 --chmod=640 b.txt /both
COPY --chmod=0700 dir /private
