FROM base:1
ADD files.tar /tar
ADD files.tar.gz /gzip/
ADD files.tar.bz2 files.tar.xz /others/
COPY files.tar /copied/
