package plan

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// checkAuth refuses a plan that would start an etcd for which Salvor has no credentials. The run would
// then fail with the control plane disabled. Whether authentication is enabled is stored in the data,
// so the source decides.
func (p Plan) checkAuth(f cluster.Facts, d diagnose.Diagnosis) error {
	db := sourceDB(f, d, p.Source)
	if !db.AuthEnabled {
		return nil
	}
	for _, m := range f.Config.Members {
		h, _ := f.Host(m.Host)
		mf, _ := f.Member(m.Name)
		if h.Reached.OK && f.Config.ForHost(m.Host).Client.User == "" && !hasRootCertificate(mf, db) {
			return i18n.Errorf("%w: etcd authentication is enabled in %s, and Salvor has no credentials; set `client.user` and `client.passwordFile` in salvor.yaml to a user with the root role",
				ErrRefused, p.Source.ID)
		}
	}
	return nil
}

// sourceDB returns what is known about the db that the cluster would continue from. It returns the
// zero DB for a live quorum, which has already accepted Salvor's credentials.
func sourceDB(f cluster.Facts, d diagnose.Diagnosis, s selection.Candidate) (db cluster.DB) {
	host, path := s.Host, s.Path
	if s.Base != nil {
		host, path = s.Base.Host, s.Base.Path
	}
	h, _ := f.Host(host)
	if i := slices.IndexFunc(h.Snapshots, func(x cluster.SnapshotFacts) bool { return x.Path == path }); i >= 0 {
		return h.Snapshots[i].DB.Value
	}
	if c, ok := f.Copy(host, path); ok {
		return c.Disk.Value.DB.Value
	}
	for _, m := range d.Members {
		mf, _ := f.Member(m.Name)
		own := mf.Disk.Value.DB.Value
		// When stopped members restart from their own disks, the newest db prevails.
		newestDisk := s.Kind == selection.FromDisks && m.State == cluster.StateStopped && own.ConsistentIndex > db.ConsistentIndex
		if m.Name == s.DB || newestDisk {
			db = own
		}
	}
	return db
}

// hasRootCertificate reports whether Salvor's client certificate identifies a user with the root role.
// etcd uses the common name as the user name (server/auth/store.go, AuthInfoFromTLS).
func hasRootCertificate(m cluster.MemberFacts, db cluster.DB) bool {
	for _, c := range m.Certificates {
		for _, user := range db.RootUsers {
			if c.Value.Use == "client" && slices.Contains(strings.Split(c.Value.Subject, ","), "CN="+user) {
				return true
			}
		}
	}
	return false
}
