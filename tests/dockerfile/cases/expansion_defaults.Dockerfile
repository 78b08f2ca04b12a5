FROM base:1
ENV SET=x EMPTY=""
ENV A=${SET:-d} B=${EMPTY:-d} C=${NONE:-d} D=${SET:+p} E=${EMPTY:+p} F=${NONE:-${SET}y}
ENV J=\$SET K="${SET}_$SET"
