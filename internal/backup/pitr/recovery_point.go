package pitr

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/api"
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
		if m.At, _ = ParseTime(when, now); m.At.IsZero() {
			err = i18n.Errorf("invalid recovery point %q: expected a time (15:04:05, 2006-01-02T15:04:05Z, 10m), a revision, delete/namespaces/NAME or end", when)
		}
	}
	return m, err
}

// ParseDeletion returns the etcd key of the object in delete/RESOURCE[/NAMESPACE]/NAME.
func ParseDeletion(text string) (string, error) {
	parts := strings.Split(text, "/")
	if len(parts) < 3 || len(parts) > 4 || parts[0] != "delete" || slices.Contains(parts, "") {
		return "", i18n.Errorf("invalid deletion %q: expected delete/namespaces/NAME or delete/RESOURCE/NAMESPACE/NAME, as shown by `salvor timeline`", text)
	}
	resource, group, _ := strings.Cut(strings.ToLower(parts[1]), ".")
	if resource == "ns" {
		resource = "namespaces"
	}
	for _, plural := range []string{resource, resource + "s", resource + "es"} {
		for _, g := range []string{group, "networking.k8s.io", "apiextensions.k8s.io"} { // these two groups may be omitted
			if r, ok := api.ByPath(api.Path(g, plural)); ok && (r.Kind != "" || g == group) { // only built-in resources have a Kind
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
	switch r, ok := api.ByPath(path); {
	case !ok:
		return path
	case r.Kind == "": // a custom resource
		return r.Name + "." + r.Group
	default:
		return r.Name
	}
}

// ParseTime parses a time of day, a date with a time, or a duration before now. A time may
// end in " UTC" or in the abbreviation of now's location, as Salvor prints it. Without a zone
// it is in now's location. The empty string returns the zero time.
func ParseTime(s string, now time.Time) (time.Time, error) {
	if s == "" {
		return time.Time{}, nil
	}
	if d, err := time.ParseDuration(s); err == nil && d > 0 {
		return now.Add(-d), nil
	}
	if t, ok := parseLocal(s, now); ok {
		return t, nil
	}
	// The layout element MST is avoided: it reads unknown zone abbreviations as UTC.
	if i := strings.LastIndex(s, " "); i > 0 {
		for _, in := range []time.Time{now.UTC(), now} {
			if t, ok := parseLocal(s[:i], in); ok && t.Format("MST") == s[i+1:] {
				return t, nil
			}
		}
	}
	return time.Time{}, i18n.Errorf("invalid time %q: expected 15:04, 2006-01-02T15:04:05Z, or a duration before now (10m)", s)
}

// parseLocal parses a time in now's location. A time of day is its latest occurrence.
func parseLocal(text string, now time.Time) (time.Time, bool) {
	for _, form := range []string{time.TimeOnly, "15:04"} {
		if t, err := time.ParseInLocation(form, text, now.Location()); err == nil {
			y, m, d := now.Date()
			t = time.Date(y, m, d, t.Hour(), t.Minute(), t.Second(), 0, now.Location())
			if t.After(now) { // shortly after midnight
				t = t.AddDate(0, 0, -1)
			}
			return t, true
		}
	}
	for _, form := range []string{time.RFC3339, "20060102T150405Z0700", time.DateTime, "2006-01-02 15:04", "2006-01-02T15:04:05", "2006-01-02T15:04"} {
		if t, err := time.ParseInLocation(form, text, now.Location()); err == nil {
			return t, true
		}
	}
	return time.Time{}, false
}
