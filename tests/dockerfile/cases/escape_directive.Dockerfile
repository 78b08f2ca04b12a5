# escape=`
FROM base:1
ENV FIRST=1 `
    NEXT=1
RUN echo one `
    two > /lines
