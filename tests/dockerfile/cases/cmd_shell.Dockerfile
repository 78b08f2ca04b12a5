FROM base:1
CMD ["first"]
CMD echo "$HOME" && true
