FROM base:1 AS parent
ENTRYPOINT ["old"]
FROM parent
ENTRYPOINT []
CMD ["new"]
