# options: label:extra=given
FROM base:1
LABEL a=1 "b.c"="two words" empty=""
LABEL a=2 version="1.0" unicode="naïve ✓"
