package survey

import (
	"context"
	"slices"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/config/discover"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/workflow"
)

// Backups holds the manifests in a vault, newest first.
type Backups []catalog.Manifest

// ListBackups lists the vault of cfg. If that fails it returns nothing, and the diagnosis reports why.
func ListBackups(ctx context.Context, w *workflow.Workflow, cfg cluster.Config) (all Backups) {
	v, err := backup.OpenVault(cfg, backup.Options{AnySigner: true, ListWithin: w.ObserveTimeout()})
	if err != nil {
		return nil
	}
	defer v.Close()
	listed, _ := v.List(ctx)
	for _, e := range listed.Entries {
		if !e.Manifest.OfOtherCluster() { // such as the empty cluster that replaced the real one
			all = append(all, e.Manifest)
		}
	}
	slices.SortFunc(all, func(a, b catalog.Manifest) int { return b.Created.Compare(a.Created) })
	return all
}

// of returns the backups with a member that has one of the peer URLs, and the name of their cluster.
// name may be empty, unless several clusters have used those URLs.
func (b Backups) of(urls []string, name string) (own Backups, _ string, _ error) {
	for _, m := range b {
		hasMember := slices.ContainsFunc(m.Members, func(x catalog.Member) bool { return cluster.SharesURL(x.PeerURLs, urls) })
		if hasMember && (name == "" || name == m.Cluster.Name) {
			own = append(own, m)
		}
	}
	for _, m := range own {
		if name != "" && name != m.Cluster.Name {
			return nil, "", i18n.Errorf("the backups of clusters %q and %q both have these hosts' addresses: choose one with --name", name, m.Cluster.Name)
		}
		name = m.Cluster.Name
	}
	return own, name, nil
}

// addMembers adds the members of the newest backup to the results, unless a db lists them.
func (b Backups) addMembers(all []discover.Surveyed) {
	if len(b) == 0 || slices.ContainsFunc(all, func(s discover.Surveyed) bool { return s.Found.Listed }) {
		return
	}
	found := &all[slices.IndexFunc(all, func(s discover.Surveyed) bool { return s.Err == nil })].Found
	for i := range all {
		all[i].Found.WithoutEtcd = i18n.Text{} // the backup shows that they had etcd
	}
	if len(b[0].Members) > 1 {
		found.Listed, found.Strangers = true, append(found.Strangers, membersOf(b[0])...)
		return
	}
	// This may be the empty cluster that kubeadm's first member starts without its data dir, so it
	// counts only if nothing points to another host.
	if i := slices.IndexFunc(b, func(m catalog.Manifest) bool { return len(m.Members) > 1 }); i >= 0 {
		found.Leads = append(found.Leads, membersOf(b[i])...)
	}
	found.Listed = len(all) == 1 && len(discover.Unsurveyed(all)) == 0
}

func membersOf(m catalog.Manifest) (members []discover.RemoteMember) {
	for _, x := range m.Members {
		members = append(members, discover.RemoteMember{Name: x.Name, PeerURLs: x.PeerURLs})
	}
	return members
}
