package plan

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
)

// lockedOut refuses a plan that would start an etcd which then wants a user that Salvor
// has not: it would stop with the control plane held back. Authentication is part of the
// data, so the source decides.
func (p Plan) lockedOut(f cluster.Facts, d diagnose.Diagnosis) error {
	db := sourceDB(f, d, p.Source)
	if !db.AuthEnabled {
		return nil
	}
	for _, m := range f.Config.Members {
		h, _ := f.Host(m.Host)
		mf, _ := f.Member(m.Name)
		if h.Reached.OK && f.Config.On(m.Host).Client.User == "" && !certified(mf, db) {
			return i18n.Errorf("%w: etcd's authentication is enabled in %s, and would refuse Salvor: give salvor.yaml a user with the role root (`client.user`, `client.passwordFile`)",
				ErrRefused, p.Source.ID)
		}
	}
	return nil
}

// sourceDB is the db that the cluster would go on from, as far as it was read. A living
// quorum has let Salvor in already.
func sourceDB(f cluster.Facts, d diagnose.Diagnosis, s diagnose.Candidate) (db cluster.DB) {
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
		if m.Name == s.DB || s.Kind == diagnose.FromDisks && m.State == diagnose.StateStopped && own.ConsistentIndex > db.ConsistentIndex {
			db = own
		}
	}
	return db
}

// certified tells that Salvor's client certificate names a user with the role root: etcd
// takes its common name for the user (server/auth/store.go, AuthInfoFromTLS).
func certified(m cluster.MemberFacts, db cluster.DB) bool {
	for _, c := range m.Certificates {
		for _, user := range db.RootUsers {
			if c.Value.Use == "client" && slices.Contains(strings.Split(c.Value.Subject, ","), "CN="+user) {
				return true
			}
		}
	}
	return false
}
