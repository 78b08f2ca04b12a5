FROM base:1 AS parent
ENV A=1
WORKDIR /work
LABEL from=parent
CMD ["parent"]
FROM parent AS sibling
ENV B=2
RUN touch sibling
FROM parent
RUN echo $A$B > here
