#!/bin/sh
# Installs the missing Debian packages of the given lists (one package a line). Only their programs
# are wanted: a service that comes with them is not started, and does not start at the next boot.
# Services that the machine had before are left alone.
#
#   sh tools/install_packages.sh LIST...
#   sh tools/install_packages.sh --missing LIST...     only prints what would be installed
set -eu
export LC_ALL=C

installed_packages() {
  dpkg-query -W -f '${db:Status-Status} ${Package}\n' | sed -n 's/^installed //p' | sort -u
}

units() {
  systemctl list-unit-files --no-legend 2> /dev/null | cut -d' ' -f1 | sort -u
}

as_root() {
  if [ "$(id -u)" = 0 ]; then "$@"; else sudo "$@"; fi
}

# Maintainer scripts ask policy-rc.d before they start a service (invoke-rc.d(8)). This policy
# denies only our own installation, so it is harmless if a crash leaves it behind.
add_policy() {
  if [ -e "$policy" ] || [ -L "$policy" ]; then return; fi
  cat > "$work/policy" << 'POLICY'
#!/bin/sh
# Written by Skiff's tools/install_packages.sh while it runs. Safe to delete.
[ -z "${SKIFF_INSTALLING:-}" ] || exit 101
POLICY
  as_root install -m 755 "$work/policy" "$policy"
}

# Disables the systemd units that came with the new packages. Also stops them, because the
# machine's own policy may have let them start.
disable_new_units() {
  installed_packages | comm -13 "$work/packages" - | xargs -r dpkg-query -L |
    sed -nE 's,^(/usr)?/lib/systemd/system/([^/@]+\.(service|socket|timer))$,\2,p' |
    sort -u | comm -13 "$work/units" - > "$work/new-units"
  while read -r unit; do
    as_root systemctl disable --quiet "$unit" || echo "setup: cannot disable $unit" >&2
    if systemctl is-active --quiet "$unit" 2> /dev/null; then
      as_root systemctl stop "$unit" || echo "setup: cannot stop $unit" >&2
    fi
  done < "$work/new-units"
}

finish() {
  if [ -f "$work/units" ]; then disable_new_units; fi
  if cmp -s "$work/policy" "$policy"; then as_root rm -f "$policy"; fi
  rm -rf "$work"
}

only_print=0
if [ "${1:-}" = --missing ]; then
  only_print=1
  shift
fi
policy=${DPKG_ROOT:-}/usr/sbin/policy-rc.d
work=$(mktemp -d)
trap finish EXIT
trap 'exit 1' INT TERM HUP

installed_packages > "$work/packages"
sort -u "$@" > "$work/wanted"
missing=$(comm -23 "$work/wanted" "$work/packages" | xargs)
[ -n "$missing" ] || exit 0
if [ "$only_print" = 1 ]; then
  echo "$missing"
  exit 0
fi

echo "setup: installing $missing"
if command -v systemctl > /dev/null; then units > "$work/units"; fi
add_policy
as_root apt-get update -qq
# shellcheck disable=SC2086  # One argument for each package.
as_root env SKIFF_INSTALLING=1 DEBIAN_FRONTEND=noninteractive \
  apt-get install -y -qq --no-install-recommends $missing > /dev/null
