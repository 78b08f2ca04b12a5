FROM base:1
ADD a.txt dir /added/
ADD --chown=app --chmod=600 b.txt /secret
ADD plain.gz /compressed/
