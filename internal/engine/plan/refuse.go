package plan

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

// checkMembersQueried refuses to act if a member may be serving but Salvor could not query it, for
// example because of a certificate or credentials. Stopping such a member could cause an outage.
func checkMembersQueried(f cluster.Facts) error {
	for _, h := range f.Hosts {
		if h.Reached.OK && h.ClientProblem != "" {
			return i18n.Errorf("%w: cannot query the members on %s: %s; fix `client` in salvor.yaml", ErrInsufficientFacts, h.Name, h.ExplainClientProblem())
		}
		for _, m := range h.Members {
			if !diagnose.MayServeUnqueried(m) {
				continue
			}
			client := f.Config.ForHost(h.Name).Client
			switch {
			case m.Live.Reason == cluster.ReasonLogin && client.User != "":
				return i18n.Errorf("%w: %s is running and may be serving, but rejects the etcd user %s; check the user name, its role, and the password in %s on %s",
					ErrInsufficientFacts, m.Name, client.User, client.PasswordFile, h.Name)
			case m.Live.Reason == cluster.ReasonLogin:
				return i18n.Errorf("%w: %s is running and may be serving, but requires authentication: %s; set `client.user` and `client.passwordFile` in salvor.yaml to a user with the root role",
					ErrInsufficientFacts, m.Name, m.Live.Explain())
			case !hasInvalidCertificate(m, h):
				return i18n.Errorf("%w: %s is running and may be serving, but could not be queried: %s; fix `client` in salvor.yaml, or stop %s yourself",
					ErrInsufficientFacts, m.Name, m.Live.Explain(), m.Name)
			}
		}
	}
	return nil
}

// hasInvalidCertificate reports whether one of the member's own certificates has expired or is not
// valid yet, which explains why no client can connect.
func hasInvalidCertificate(m cluster.MemberFacts, h cluster.HostFacts) bool {
	now := h.Reached.Value.Clock
	for _, c := range m.Certificates {
		if c.OK && c.Value.Use != "client" && (now.After(c.Value.NotAfter) || now.Before(c.Value.NotBefore)) {
			return true
		}
	}
	return false
}

// checkMovedDirs refuses a plan that would move a directory that is not etcd's, which means that the
// path is wrong or its volume is not mounted. It also refuses to join a member whose WAL dir etcd
// cannot replace (server/storage/wal, renameWAL).
func (p Plan) checkMovedDirs(f cluster.Facts) error {
	for _, s := range p.Steps {
		a, ok := s.Action.(action.SetAside)
		if !ok {
			continue
		}
		for _, m := range p.Config.Members {
			mf, seen := f.Member(m.Name)
			if m.Host != s.Host || !seen || !mf.Disk.OK {
				continue
			}
			if mf.Disk.Value.WALFixed && a.From == m.WALDir && !a.LogFiles {
				return i18n.Errorf("%w: %s, the WAL dir of %s, is a mount point or a symbolic link, but etcd deletes that directory when it joins a cluster; mount the volume one level higher, so that the WAL dir is a subdirectory of it",
					ErrRefused, m.WALDir, m.Name)
			}
			if mf.Disk.Value.State == cluster.DirForeign && (a.From == m.DataDir || hasNestedDataDir(f, m)) {
				return i18n.Errorf("%w: %s, the data dir of %s, contains files that do not belong to etcd; correct dataDir in salvor.yaml, mount the right volume there, or move the files away",
					ErrRefused, m.DataDir, m.Name)
			}
		}
	}
	return nil
}

// hasNestedDataDir reports whether a member's configured data dir contains a complete data dir, and
// its startup configuration does not confirm that etcd uses the outer one.
func hasNestedDataDir(f cluster.Facts, m cluster.Member) bool {
	h, _ := f.Host(m.Host)
	mf, _ := f.Member(m.Name)
	return mf.Start.Value.DataDir != m.DataDir && slices.ContainsFunc(h.Copies, func(c cluster.CopyFacts) bool {
		return !c.Bare && strings.HasPrefix(c.Path, m.DataDir+"/")
	})
}

// checkWritable refuses a plan that would build, move or defragment a data dir on a full or read-only
// file system. It would fail halfway with the control plane disabled, or use up etcd's last free
// space. Snapshots are written to another directory, whose free space is checked separately.
func (p Plan) checkWritable(d diagnose.Diagnosis) error {
	for _, s := range p.Steps {
		switch s.Action.(type) {
		case action.BuildMember, action.SetAside, action.Defragment:
		default:
			continue
		}
		for _, f := range d.Findings {
			m, ok := p.Config.Member(f.Subject)
			if ok && m.Host == s.Host && (f.Code == rules.DiskFull || f.Code == rules.DiskReadOnly) {
				return i18n.Errorf("%w: %s", ErrRefused, f.Text)
			}
		}
	}
	return nil
}
