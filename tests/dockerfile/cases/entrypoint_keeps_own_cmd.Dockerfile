FROM base:1
CMD ["argument"]
ENTRYPOINT exec sleep 1
