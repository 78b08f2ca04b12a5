# A comment.

FROM base:1
   run echo one \
# A comment inside.
     two \

     three > /lines && echo '# no comment' >> /lines
Env A=1 \
    B=2
