FROM base:1
RUN ["touch", "/$HOME", "/two words"]
RUN echo '$(A) $$ $(HOME)' $((1 + 4)) > /dollars
