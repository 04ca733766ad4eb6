#!/usr/bin/env bash
# Archives the files that a released salvor leaves on hosts, so that later versions can be tested on them:
#
#   test/e2e/released/keep.sh SALVOR ETCD     # two binaries; writes VERSION.tar.gz next to this script
#
# The archive contains a three-member control plane with one finished case and one
# interrupted case, a vault with its keys, and the JSON output
# of the commands. Plans contain absolute paths and addresses, and their ID is a digest of
# their content. Everything is therefore stored in one directory with a fixed name, and
# the members listen on a dedicated loopback address.
set -euo pipefail
salvor=$(realpath "$1") etcd=$(realpath "$2") here=$(cd "$(dirname "$0")" && pwd)
root=/tmp/salvor-released ip=127.75.34.250
mkdir "$root" # fails if a test or another keep.sh is using it
export HOME=$root
trap 'pkill -9 -f -- "--data-dir=$root/" || true; rm -rf "$root"' EXIT
mkdir -p "$root"/{bin,json,vault,scratch}
ln -s "$etcd" "$root/bin/etcd"
version=$("$salvor" version -o json | sed -n 's/.*"version": *"\([^"]*\)".*/\1/p')
s() { "$salvor" "$@" --config "$root/salvor.yaml" --cases "$root/cases" --no-color; }

list=m1=http://$ip:2381,m2=http://$ip:2382,m3=http://$ip:2383
member() { # I: prints the flags of member I
  printf '%s\n' --name="m$1" --data-dir="$root/m$1/etcd" --listen-client-urls="http://$ip:239$1" --advertise-client-urls="http://$ip:239$1" \
    --listen-peer-urls="http://$ip:238$1" --initial-advertise-peer-urls="http://$ip:238$1" --initial-cluster="$list"
}
start() { for i in 1 2 3; do mapfile -t f < <(member $i); "$root/bin/etcd" "${f[@]}" >>"$root/m$i.log" 2>&1 & disown; done; }
stop() { pkill -9 -f -- "--data-dir=$root/" || true; sleep 1; }
# ask sends a request to etcd's gateway until it succeeds.
ask() { for _ in $(seq 100); do curl -sf "http://$ip:2391/v3/kv/$1" -d "$2" >/dev/null && return; sleep 0.2; done; return 1; }
put() { ask put "{\"key\":\"$(printf %s "$1" | base64 -w0)\",\"value\":\"$(printf %s "$2" | base64 -w0)\"}"; }

configure() { # RECIPIENT
  cat <<Y
cluster: released
hosts:
  - {name: box, via: local, stateDir: $root/state}
members:
$(for i in 1 2 3; do
    echo "  - {name: m$i, host: box, dataDir: $root/m$i/etcd, clientURLs: ['http://$ip:239$i'], peerURLs: ['http://$ip:238$i'],"
    echo "     run: {process: {log: $root/m$i.log, command: [$root/bin/etcd, $(member $i | sed "s/.*/'&'/" | paste -sd, )]}}}"
  done)
vault:
  recipients: ['$1']
  signingKey: $root/sign.key
  targets: [{name: shelf, dir: $root/vault}]
backup:
  absent: [/etc/kubernetes]
  scratch: $root/scratch
Y
}
configure age1qqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqq >"$root/salvor.yaml"
recipient=$(s vault init --new-identity "$root/identity.txt" 2>&1 | grep -o 'age1[0-9a-z]*' | tail -1 || true)
[ -s "$root/identity.txt" ] || { echo "no identity was made" >&2; exit 1; }
configure "${recipient:-$(grep -o 'age1[0-9a-z]*' "$root/identity.txt")}" >"$root/salvor.yaml"
s vault init >/dev/null

start
for i in $(seq 20); do
  put "/registry/configmaps/default/c$i" "{\"kind\":\"ConfigMap\",\"apiVersion\":\"v1\",\"metadata\":{\"name\":\"c$i\",\"namespace\":\"default\",\"uid\":\"u$i\"}}"
done
s backup --prove --identity "$root/identity.txt" || [ $? = 3 ]

# The finished case, and one that is killed after its first directory has been moved.
lose() { stop; rm -rf "$root/m2/etcd" "$root/m3/etcd"; }
lose
s recover --accept-loss unknown >"$root/finished.txt"
put /registry/configmaps/default/after after
lose
(s recover --accept-loss unknown 2>&1 & echo $! >"$root/pid"; wait) | while read -r line; do
  case $line in *done*"Set "*aside* | *done*Rename*) pkill -9 -f "recover .*--config $root"; break ;; esac
done || true
stop
sleep 3

json() { # NAME COMMAND…: saves the JSON output and the command line
  local name=$1; shift
  s "$@" -o json >"$root/json/$name.json" 2>/dev/null || [ $? -le 13 ]
  printf '%s\n' "$@" >"$root/json/$name.args"
}
finished=$(ls "$root/cases" | head -1)
json cases cases
json report report "$finished"
json diagnose-from diagnose --case "$finished"
json vault-ls vault ls --identity "$root/identity.txt"
json vault-status vault status --identity "$root/identity.txt"
json vault-check vault check --identity "$root/identity.txt"
aside=$root/m1/etcd.salvor-$finished
json snapshot-status snapshot status "$aside/member/snap/db"
json snapshot-inspect snapshot inspect "$aside"
json snapshot-check snapshot check "$aside/member/snap/db"
json explain explain etcd-quorum-lost
json version version

# Evidence describes the host that ran this script, and no version reads it back.
rm -rf "$root"/{bin,pid,.local,.cache} "$root"/cases/*/evidence*
tar -C "$root" --sparse --owner=0 --group=0 --sort=name -cf - . | gzip -9n >"$here/$version.tar.gz"
ls -l "$here/$version.tar.gz"
