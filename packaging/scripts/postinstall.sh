#!/bin/sh
# Runs after an installation or upgrade. It starts nothing that was not running.
set -e
# Nothing to do without systemd, or when dpkg installs into another root.
[ -d /run/systemd/system ] && [ -z "${DPKG_ROOT:-}" ] || exit 0

systemctl daemon-reload
# An interrupted backup is retried, so the agent can restart at any time.
systemctl try-restart salvor-agent.service || echo "salvor-agent did not restart: see journalctl -u salvor-agent" >&2

# These may be in the middle of a repair, a failover or a shutdown.
for unit in salvor-heal salvor-standby salvor-ups; do
  if systemctl is-active --quiet $unit.service; then
    echo "$unit still runs the old version. When it is idle, run: systemctl restart $unit"
  fi
done
