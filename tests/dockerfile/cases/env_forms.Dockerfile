FROM base:1
ENV OLD form with  spaces
ENV A=1 B="two words" C='$single' D=escaped\ space E=""
ENV A=2 F=$A G="say \"hi\"" H=a=b
ENV PATH=/opt/bin:$PATH
RUN echo "$OLD|$A|$B|$C|$D|$E|$F|$G|$H" > /env
