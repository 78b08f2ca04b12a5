FROM base:1
MAINTAINER Ada <ada@example.com>
