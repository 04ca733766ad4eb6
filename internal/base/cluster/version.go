package cluster

import (
	"strconv"
	"strings"
)

// Minor returns the major and minor part of a version, such as "3.5" for "3.5.21", "v3.5.21" or
// "3.5". It returns "" for an invalid version.
func Minor(version string) string {
	parts := strings.SplitN(strings.TrimPrefix(version, "v"), ".", 3)
	if len(parts) < 2 {
		return ""
	}
	for _, p := range parts[:2] {
		if _, err := strconv.ParseUint(p, 10, 16); err != nil {
			return ""
		}
	}
	return parts[0] + "." + parts[1]
}

// OldestMinor returns the oldest minor version among the valid versions, or "" if none is valid.
func OldestMinor(versions ...string) string {
	oldest := ""
	for _, v := range versions {
		m := Minor(v)
		if m != "" && (oldest == "" || isOlderMinor(m, oldest)) {
			oldest = m
		}
	}
	return oldest
}

// isOlderMinor reports whether a is older than b. Both must be results of Minor.
func isOlderMinor(a, b string) bool {
	number := func(v string) (major, minor uint64) {
		x, y, _ := strings.Cut(v, ".")
		major, _ = strconv.ParseUint(x, 10, 16)
		minor, _ = strconv.ParseUint(y, 10, 16)
		return major, minor
	}
	amajor, aminor := number(a)
	bmajor, bminor := number(b)
	return amajor < bmajor || amajor == bmajor && aminor < bminor
}

// EtcdMinorVersion returns the etcd minor version that the db records, or "" if it records none. That
// is the cluster version, which is the oldest member's, or the storage version if that is older, as
// it is during a downgrade. etcd 3.5 and older write no storage version.
func (d DB) EtcdMinorVersion() string { return OldestMinor(d.ClusterVersion, d.StorageVersion) }
