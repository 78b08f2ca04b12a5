FROM base:1
ARG SERVER
ADD $SERVER/a.txt /downloaded/
ADD $SERVER/files.tar.gz /not-unpacked
ADD --checksum=sha256:b6a98d9ce9a2d9149288fa3df42d377c3e42737afdcdaf714e33c0a100b51060 \
    --chmod=644 $SERVER/a.txt /checked
