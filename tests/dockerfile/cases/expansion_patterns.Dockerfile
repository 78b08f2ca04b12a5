FROM base:1
ENV V=a.b.c.b
ENV A=${V#*.} B=${V##*.} C=${V%.*} D=${V%%.*} E=${V/b/X} F=${V//b/X}
