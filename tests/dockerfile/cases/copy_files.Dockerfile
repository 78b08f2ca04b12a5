FROM base:1
COPY a.txt /renamed
COPY a.txt /new/deep/
COPY a.txt b.txt run.sh /several/
COPY a.txt /tmp
COPY ["with space.txt", "/json dir/"]
COPY ./dir/../b.txt /etc/passwd
