#!/usr/bin/env bash
# release.sh VERSION ARCH… writes the files of a release into dist/: an archive, a Debian
# package and an OCI image for each architecture, and SHA256SUMS.
# `make release` calls it.
set -euo pipefail
cd "$(dirname "$0")/.."
umask 022
version=$1
shift
command -v dpkg-deb >/dev/null || { echo "dpkg-deb is missing: install dpkg" >&2; exit 1; }

# The same commit gives the same bytes.
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct)}
export SOURCE_DATE_EPOCH

# For dpkg, v1.2.0-rc1 has to sort before v1.2.0, and a build without a tag before both.
case $version in
v[0-9]*) deb_version=$(sed -E 's/^v//; s/-(alpha|beta|rc)/~\1/; s/-/+/g' <<<"$version") ;;
*) deb_version=0~${version//-/+} ;;
esac

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# The binary travels to every machine in a disaster.
limit=$((68 << 20))

pack() { tar --sort=name --owner=0 --group=0 --numeric-owner --mtime="@$SOURCE_DATE_EPOCH" -c "$@"; }

# What is the same for all architectures, as it lies below /usr.
shared() {
  local share=$work/share
  mkdir -p "$share"/{man/man1,bash-completion/completions,zsh/vendor-completions,fish/vendor_completions.d,salvor}
  make --no-print-directory build VERSION="$version" BIN="$work/salvor"
  "$work/salvor" man "$share/man/man1"
  gzip -n "$share"/man/man1/*
  "$work/salvor" completion bash >"$share/bash-completion/completions/salvor"
  "$work/salvor" completion zsh >"$share/zsh/vendor-completions/_salvor"
  "$work/salvor" completion fish >"$share/fish/vendor_completions.d/salvor.fish"
  install -m 644 packaging/salvor-{alerts.yaml,dashboard.json,agent.yaml} "$share/salvor"
}

archive() {
  local arch=$1
  GOOS=linux GOARCH=$arch make --no-print-directory build VERSION="$version" BIN="$work/$arch/salvor"
  [ "$(stat -c %s "$work/$arch/salvor")" -le $limit ] || { echo "the binary for $arch has grown past $((limit >> 20)) MiB" >&2; exit 1; }
  install -m 644 LICENSE README.md packaging/{*.service,*.conf,salvor-agent.yaml} "$work/$arch"
  cp -r "$work/share" "$work/$arch"
  (cd "$work/$arch" && pack -- *) | gzip -n >"dist/salvor_${version}_linux_$arch.tar.gz"
}

# blob TYPE files standard input under its digest, and prints the fields that point to it.
blob() {
  local file sum
  file=$(mktemp -p "$work") && cat >"$file" && sum=$(sha256sum <"$file" | cut -c-64)
  printf '"mediaType":"application/vnd.oci.image.%s","digest":"sha256:%s","size":%s' "$1" "$sum" "$(stat -c %s "$file")"
  install -D -m 644 "$file" "$layout/blobs/sha256/$sum"
}

# The image holds the binary and an empty /tmp (opencontainers/image-spec, image-layout.md).
image() {
  local arch=$1 layout=$work/oci-$1 layer config manifest
  mkdir -m 1777 "$work/$arch/tmp"
  pack -C "$work/$arch" salvor tmp >"$work/layer"
  layer=$(gzip -n <"$work/layer" | blob layer.v1.tar+gzip)
  config=$(printf '{"architecture":"%s","os":"linux","config":{"Entrypoint":["/salvor"]},"rootfs":{"type":"layers","diff_ids":["sha256:%s"]}}' \
    "$arch" "$(sha256sum <"$work/layer" | cut -c-64)" | blob config.v1+json)
  manifest=$(printf '{"schemaVersion":2,"config":{%s},"layers":[{%s}]}' "$config" "$layer" | blob manifest.v1+json)
  printf '{"schemaVersion":2,"manifests":[{%s,"annotations":{"io.containerd.image.name":"localhost/salvor:%s","org.opencontainers.image.ref.name":"%s"}}]}' \
    "$manifest" "$version" "$version" >"$layout/index.json"
  echo '{"imageLayoutVersion":"1.0.0"}' >"$layout/oci-layout"
  pack -C "$layout" oci-layout index.json blobs >"dist/salvor_${version}_$arch.oci.tar"
}

# The units are installed but not enabled: they need a salvor.yaml first.
package() {
  local arch=$1 root=$work/deb-$1
  install -D "$work/$arch/salvor" "$root/usr/bin/salvor"
  install -D -m 644 LICENSE "$root/usr/share/doc/salvor/copyright"
  cp -r "$work/share" "$root/usr"
  mkdir -p "$root/DEBIAN" "$root/usr/lib/systemd/system"
  for unit in packaging/*.service; do
    sed '/^#   cp /d; s|/usr/local/bin/|/usr/bin/|' "$unit" >"$root/usr/lib/systemd/system/${unit##*/}"
  done
  install -Dm 644 -t "$root/usr/share/salvor" packaging/*.conf
  cat >"$root/DEBIAN/control" <<END
Package: salvor
Version: $deb_version
Architecture: $arch
Maintainer: The Salvor authors
Section: admin
Priority: optional
Description: diagnoses, backs up and recovers Kubernetes control planes
END
  dpkg-deb --root-owner-group -Zgzip --build "$root" "dist/salvor_${version}_$arch.deb"
}

rm -rf dist
mkdir dist
shared
for arch; do
  archive "$arch"
  package "$arch"
  image "$arch"
done
cd dist
sha256sum salvor_* | tee SHA256SUMS
