#!/usr/bin/env bash
# install.sh DIST installs each file of a release into an empty root and runs the demo there.
# That of another architecture is run only where the kernel has an emulator for it.
set -euo pipefail
packaging=$(cd "$(dirname "$0")/../../packaging" && pwd)
cd "$1"
sha256sum --check SHA256SUMS
work=$(mktemp -d)
trap 'rm -rf --one-file-system "$work"' EXIT

# demo FILE ROOT PROGRAM
demo() {
  local code=0
  mkdir -p "$2"/{proc,dev,tmp}
  chroot "$2" "$3" version >/dev/null 2>&1 || code=$?
  if [ $code != 0 ] && [[ $1 != *_$(dpkg --print-architecture).* ]]; then
    echo "UNTESTED $1: it is installed, and cannot run here"
    return
  fi
  unshare --mount sh -c 'mount -t proc proc "$0/proc" && mount --bind /dev "$0/dev" && HOME=/tmp TMPDIR=/tmp exec chroot "$0" "$1" demo' "$2" "$3" >"$work/said" 2>&1 ||
    { cat "$work/said" && exit 1; }
  echo "ok $1"
}

# units FOLDER PROGRAM MANUALS demands each unit of packaging/ there, starting the program with a
# command and flags that its man pages know. None is run: one would switch machines off.
units() {
  local unit program line page word
  for unit in "$packaging"/*.service; do
    unit=$1/${unit##*/}
    read -r program line < <(sed -n 's/^ExecStart=//p' "$unit") || { echo "$unit is missing, or starts nothing" && exit 1; }
    [ "$program" = "$2" ] || { echo "$unit starts $program, not $2" && exit 1; }
    page=${line%% --*}
    page=$(man -M "$3" "salvor-${page// /-}") || { echo "$unit starts no command: $line" && exit 1; }
    for word in $line; do
      [[ $word != --* || $page == *" $word "* ]] || { echo "$unit: there is no flag $word" && exit 1; }
    done
  done
}

for file in salvor_*; do
  root=$work/$file
  case $file in
  *.tar.gz)
    mkdir "$root" && tar -C "$root" -xzf "$file"
    units "$root" /usr/local/bin/salvor "$root/share/man"
    demo "$file" "$root" /salvor
    ;;
  *.deb)
    mkdir -p "$root/var/lib/dpkg"
    dpkg --root="$root" --log=/dev/null --force-architecture --install "$file" >/dev/null
    units "$root/usr/lib/systemd/system" /usr/bin/salvor "$root/usr/share/man"
    for shipped in "$packaging"/*.{conf,yaml,json}; do cmp "$shipped" "$root/usr/share/salvor/${shipped##*/}"; done
    bash -n "$root/usr/share/bash-completion/completions/salvor"
    man -M "$root/usr/share/man" salvor-recover | grep -e --accept-loss >/dev/null
    demo "$file" "$root" /usr/bin/salvor
    ;;
  *.oci.tar)
    mkdir "$root.oci" && tar -C "$root.oci" -xf "$file"
    umoci unpack --image "$root.oci:$(umoci ls --layout "$root.oci")" "$root"
    demo "$file" "$root/rootfs" /salvor
    ;;
  esac
done
