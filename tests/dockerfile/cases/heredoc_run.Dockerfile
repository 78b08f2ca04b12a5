FROM base:1
ENV NAME=world
RUN <<EOF
echo hello $NAME > /first
# A comment stays.
echo again >> /first
EOF
