FROM base:1
COPY <<EOF /etc/greeting
a "quoted" line

  indented
EOF
COPY --chmod=755 <<-"SCRIPT" /usr/bin/greet
	#!/bin/sh
	echo $1
	SCRIPT
COPY <<one.txt <<two.txt /several/
1
one.txt
2
two.txt
