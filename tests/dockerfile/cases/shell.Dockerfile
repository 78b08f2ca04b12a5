FROM base:1
SHELL ["/bin/env", "MARK=set", "sh", "-c"]
RUN echo $MARK > /mark
