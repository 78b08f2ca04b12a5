# shellcheck shell=sh
# Runs the cells of a shell session, in any POSIX shell. cell_protocol.h describes the messages.
#
# Cells run at the top level, because declarations in a function would be local. The inner loop is
# for a stray `break`. The end of a cell is reported at the top, where SIGINT leads too.
unset SKIFF_SESSION_DRIVER
exec 7<&0 8>&1 9>&2 </dev/null
__skiff_mark='' __skiff_status='' __skiff_interrupted=0 __skiff_newline='
'
trap '{ __skiff_interrupted=1
  case $__skiff_mark in ?*) __skiff_status=130; continue 9999; return 130;; esac; } 2>/dev/null' INT
while { :; } 2>/dev/null; do while { :; } 2>/dev/null; do
  {
    case $__skiff_mark in ?*)
      __skiff_next=$__skiff_mark __skiff_mark=''
      command printf '\001%sE%s %s\n' "$__skiff_next" "${__skiff_status:-0}" \
        "$__skiff_interrupted" >&8
      command printf '\001%sE\n' "$__skiff_next" >&9
    esac
    __skiff_status='' __skiff_interrupted=0
    IFS=' ' read -r __skiff_next __skiff_code <&7 ||
      case $__skiff_interrupted in 0) exit;; *) continue;; esac
    case $__skiff_next in '') continue;; esac
    IFS='' read -r __skiff_check <&7 || continue
    case $__skiff_check in "$__skiff_next") ;; *) continue;; esac
    eval "__skiff_code=$__skiff_code"
    __skiff_interrupted=0 __skiff_mark=$__skiff_next
    command printf '\001%sB\n' "$__skiff_next" >&9
    command printf '\001%sB\n' "$__skiff_next" >&8
  } 2>/dev/null
  command eval "$__skiff_code" 7<&- 8>&- 9>&-
  { __skiff_status=$?; } 2>/dev/null
done; done
