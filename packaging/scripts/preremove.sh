#!/bin/sh
# Stops and disables the services when the package is removed. The configuration, keys, cases and
# backups stay.
set -e
[ -d /run/systemd/system ] && [ -z "${DPKG_ROOT:-}" ] || exit 0

# The script also runs during an upgrade. dpkg passes the operation, and rpm the number of
# versions that will remain.
case $1 in
remove | 0) systemctl disable --now salvor-agent.service salvor-heal.service salvor-standby.service salvor-ups.service ;;
esac
