#!/usr/bin/env bash
# release.sh VERSION ARCH… writes the files of a release into dist/: archives for Linux and macOS,
# a deb and an rpm for each architecture, one container image for all of them, the Helm chart, and
# SHA256SUMS. `make release` calls it.
set -euo pipefail
cd "$(dirname "$0")/.."
umask 022
export LC_ALL=C # the man pages show the default of --lang
version=$1
shift

# Fixed timestamps make the build reproducible.
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct)}
export SOURCE_DATE_EPOCH

# For dpkg and rpm, v1.2.0-rc1 has to sort before v1.2.0, and a build without a tag before both.
case $version in
v[0-9]*) package_version=$(sed -E 's/^v//; s/-(alpha|beta|rc)/~\1/; s/-/+/g' <<<"$version") ;;
*) package_version=0~${version//-/+} ;;
esac

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# The binary is copied to every host during an outage, so its size matters.
limit=$((82 << 20))

pack() { tar --sort=name --owner=0 --group=0 --numeric-owner --mtime="@$SOURCE_DATE_EPOCH" -c "$@"; }

# shared builds the contents of /usr/share, which are the same for all architectures.
shared() {
  local share=$work/share
  mkdir -p "$share"/{man/man1,bash-completion/completions,zsh/vendor-completions,fish/vendor_completions.d,salvor}
  make --no-print-directory build SMALL=1 VERSION="$version" BIN="$work/salvor"
  "$work/salvor" man "$share/man/man1"
  gzip -n "$share"/man/man1/*
  "$work/salvor" completion bash >"$share/bash-completion/completions/salvor"
  "$work/salvor" completion zsh >"$share/zsh/vendor-completions/_salvor"
  "$work/salvor" completion fish >"$share/fish/vendor_completions.d/salvor.fish"
  install -m 644 packaging/salvor-{alerts.yaml,fleet-alerts.yaml,dashboard.json,agent.yaml} "$share/salvor"
  install -D -m 755 -t "$share/salvor/hooks" packaging/hooks/*.sh
}

node_binary() {
  local arch=$1 file=$work/nodes/salvor-linux-$1
  GOOS=linux GOARCH=$arch make --no-print-directory build SMALL=1 VERSION="$version" BIN="$file"
  [ "$(stat -c %s "$file")" -le $limit ] || { echo "the binary for $arch has grown past $((limit >> 20)) MiB" >&2; exit 1; }
}

# Every archive and package has the binaries for all nodes, so that an outage needs no download.
macos_archive() {
  local arch=$1 dir=$work/darwin-$1
  cp -rl "$work/nodes" "$dir"
  GOOS=darwin GOARCH=$arch make --no-print-directory build SMALL=1 VERSION="$version" BIN="$dir/salvor"
  install -m 644 LICENSE README.md "$dir"
  cp -r "$work/share" "$dir"
  (cd "$dir" && pack -- *) | gzip -n >"dist/salvor_${version}_darwin_$arch.tar.gz"
}

archive() {
  local arch=$1
  cp -rl "$work/nodes" "$work/$arch"
  mv "$work/$arch/salvor-linux-$arch" "$work/$arch/salvor"
  install -m 644 LICENSE README.md packaging/{*.service,*.conf,salvor-agent.yaml} "$work/$arch"
  cp -r "$work/share" "$work/$arch"
  (cd "$work/$arch" && pack -- *) | gzip -n >"dist/salvor_${version}_linux_$arch.tar.gz"
}

packages() {
  local arch=$1 unit format
  cp -r packaging/scripts "$work/$arch"
  cp -rl "$work/nodes" "$work/$arch/nodes"
  rm "$work/$arch/nodes/salvor-linux-$arch"
  mkdir "$work/$arch/units"
  for unit in packaging/*.service; do
    sed '/^#   cp /d; s|/usr/local/bin/|/usr/bin/|' "$unit" >"$work/$arch/units/${unit##*/}"
  done
  for format in deb rpm; do
    env -C "$work/$arch" ARCH="$arch" PACKAGE_VERSION="$package_version" "$work/nfpm" package \
      --config "$PWD/packaging/nfpm.yaml" --packager $format --target "$PWD/dist/salvor_${version}_$arch.$format"
  done
}

# The image of each architecture holds only the binary and an empty /tmp.
image() {
  local arch layers=()
  for arch; do
    mkdir -m 1777 "$work/$arch/tmp"
    pack -C "$work/$arch" salvor tmp >"$work/$arch.tar"
    layers+=("$arch=$work/$arch.tar")
  done
  go run -C tools/image . "$work/oci" "$version" "${layers[@]}"
  pack -C "$work/oci" --mode=u=rwX,go=rX oci-layout index.json blobs >"dist/salvor_$version.oci.tar"
}

# A packaged chart is a tar archive of its directory. Its version must be a semantic version.
chart() {
  local semantic=0.0.0-g${version//[^0-9A-Za-z]/-}
  if [[ $version =~ ^v[0-9]+\.[0-9]+\.[0-9]+ ]]; then semantic=${version#v}; fi
  mkdir "$work/chart"
  cp -r packaging/chart "$work/chart/salvor"
  sed -i "/^#/d; s/^version:.*/version: $semantic/; s/^appVersion:.*/appVersion: \"$version\"/" "$work/chart/salvor/Chart.yaml"
  pack -C "$work/chart" --mode=u=rwX,go=rX salvor | gzip -n >"dist/salvor_${version}_chart.tgz"
}

rm -rf dist
mkdir dist
go build -C tools/nfpm -o "$work/nfpm" github.com/goreleaser/nfpm/v2/cmd/nfpm
shared
for arch; do node_binary "$arch"; done
for arch; do
  archive "$arch"
  packages "$arch"
  case $arch in amd64 | arm64) macos_archive "$arch" ;; esac
done
image "$@"
chart
cd dist
sha256sum salvor_* | tee SHA256SUMS
