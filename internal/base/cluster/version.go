package cluster

import (
	"regexp"
	"slices"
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
		if m != "" && (oldest == "" || CompareVersions(m, oldest) < 0) {
			oldest = m
		}
	}
	return oldest
}

// EtcdMinorVersion returns the etcd minor version that the db records, or "" if it records none. That
// is the cluster version, which is the oldest member's, or the storage version if that is older, as
// it is during a downgrade. etcd 3.5 and older write no storage version.
func (d DB) EtcdMinorVersion() string { return OldestMinor(d.ClusterVersion, d.StorageVersion) }

// CompareVersions orders versions such as "1.31.4" or "3.5" by their numbers. The empty version comes first.
func CompareVersions(a, b string) int {
	numbers := func(version string) (all []int) {
		for part := range strings.SplitSeq(version, ".") {
			n, _ := strconv.Atoi(part)
			all = append(all, n)
		}
		return all
	}
	return slices.Compare(numbers(a), numbers(b))
}

var releaseNumber = regexp.MustCompile(`^v?(\d+\.\d+(?:\.\d+)?)`)

// Release returns the numbers at the start of a version, such as "1.31.4" for "v1.31.4+k3s1", or "".
func Release(version string) string {
	if m := releaseNumber.FindStringSubmatch(version); m != nil {
		return m[1]
	}
	return ""
}

// ImageVersion returns the Release in the tag of an image, such as "3.5.21" for "etcd:3.5.21-0".
func ImageVersion(image string) string {
	image, _, _ = strings.Cut(image, "@")
	_, tag, _ := strings.Cut(image[strings.LastIndex(image, "/")+1:], ":")
	return Release(tag)
}
