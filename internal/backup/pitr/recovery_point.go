package pitr

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/humantime"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
)

// Newest is the name of a vault's newest recovery point.
const Newest = "newest@end"

// RecoveryPoint selects a point in a cluster's history. If At, Revision and Deleted are all zero, it
// is the end of the log.
type RecoveryPoint struct {
	// Backup is the backup to replay the log on. If it is empty, the newest suitable one is used.
	Backup   string
	At       time.Time
	Revision int64
	// Deleted is the key of an object. It selects the point just before its last deletion began.
	Deleted string
	// DeletedBy, if set, ignores the deletions that began after that time. It is meant for a preview,
	// so an object that is encrypted at rest causes a warning instead of an error.
	DeletedBy time.Time
}

// IsEnd reports whether m is the end of the log.
func (m RecoveryPoint) IsEnd() bool { return m == RecoveryPoint{Backup: m.Backup} }

// IsRecoveryPoint reports whether the text after "vault:" is a recovery point rather than a backup ID.
func IsRecoveryPoint(name string) bool { return strings.Contains(name, "@") }

// Parse parses the text after "vault:", which has the form BACKUP@WHEN. BACKUP is an ID or "newest".
// WHEN is "end", a time, a revision or delete/RESOURCE[/NAMESPACE]/NAME.
func Parse(name string, now time.Time) (m RecoveryPoint, err error) {
	id, when, _ := strings.Cut(name, "@")
	if id != "newest" {
		m.Backup = id
	}
	revision, numberErr := strconv.ParseInt(when, 10, 64)
	switch {
	case when == "end":
	case strings.HasPrefix(when, "delete/"):
		m.Deleted, err = ParseDeletion(when)
	case numberErr == nil && revision > 0:
		m.Revision = revision
	default:
		if m.At, _ = humantime.Parse(when, now); m.At.IsZero() {
			err = i18n.Errorf("invalid recovery point %q: expected a time (15:04:05, 2006-01-02T15:04:05Z, 10m), a revision, delete/namespaces/NAME or end", when)
		}
	}
	return m, err
}

// ParseDeletion returns the etcd key of the object in delete/RESOURCE[/NAMESPACE]/NAME.
func ParseDeletion(text string) (string, error) {
	parts := strings.Split(text, "/")
	if len(parts) < 3 || len(parts) > 4 || parts[0] != "delete" || slices.Contains(parts, "") {
		return "", i18n.Errorf("invalid deletion %q: expected delete/namespaces/NAME or delete/RESOURCE/NAMESPACE/NAME, as shown by `salvor backup timeline`", text)
	}
	resource, group, _ := strings.Cut(strings.ToLower(parts[1]), ".")
	if resource == "ns" {
		resource = "namespaces"
	}
	for _, plural := range []string{resource, resource + "s", resource + "es"} {
		for _, g := range []string{group, "networking.k8s.io", "apiextensions.k8s.io"} { // these two groups may be omitted
			if r, ok := kube.ResourceAt(kube.ResourcePath(g, plural)); ok && (r.Kind != "" || g == group) { // only built-in resources have a Kind
				if r.Kind != "" && r.Namespaced != (len(parts) == 4) {
					return "", i18n.Errorf("invalid deletion %q: expected delete/%s/%s", text, r.Name, map[bool]string{true: "NAMESPACE/NAME", false: "NAME"}[r.Namespaced])
				}
				return kube.Root + r.Path + "/" + strings.Join(parts[2:], "/"), nil
			}
		}
	}
	return "", i18n.Errorf("%q: unknown resource %s; use the full name (deployments), and add the group to a custom resource (widgets.example.com)", text, parts[1])
}

// ResourceName returns the name that kubectl and ParseDeletion use for the resource stored at path.
func ResourceName(path string) string {
	switch r, ok := kube.ResourceAt(path); {
	case !ok:
		return path
	case r.Kind == "": // a custom resource
		return r.Name + "." + r.Group
	default:
		return r.Name
	}
}
