FROM scratch
COPY a.txt /a
CMD ["/a"]
