#!/usr/bin/env bash
# release.sh VERSION ARCH… writes the files of a release into dist/: an archive and a
# Debian package for each architecture, and SHA256SUMS. `make release` calls it.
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

archive() {
  local arch=$1
  GOOS=linux GOARCH=$arch make --no-print-directory build VERSION="$version" BIN="$work/$arch/salvor"
  install -m 644 LICENSE README.md packaging/salvor-agent.{service,yaml} "$work/$arch"
  (cd "$work/$arch" && tar --owner=0 --group=0 --numeric-owner --mtime="@$SOURCE_DATE_EPOCH" -c -- *) |
    gzip -n >"dist/salvor_${version}_linux_$arch.tar.gz"
}

# The unit is installed but not enabled: it needs a salvor.yaml with a vault first.
package() {
  local arch=$1 root=$work/deb-$1
  install -D "$work/$arch/salvor" "$root/usr/bin/salvor"
  install -D -m 644 LICENSE "$root/usr/share/doc/salvor/copyright"
  mkdir -p "$root/DEBIAN" "$root/usr/lib/systemd/system"
  sed '/^#   cp /d; s|/usr/local/bin/|/usr/bin/|' packaging/salvor-agent.service >"$root/usr/lib/systemd/system/salvor-agent.service"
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
for arch; do
  archive "$arch"
  package "$arch"
done
cd dist
sha256sum salvor_* | tee SHA256SUMS
