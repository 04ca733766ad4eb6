package rules

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for the datastore of a k3s server.
const (
	ServerOnSQLite   Code = "k3s-server-on-sqlite"
	ResetUnfinished  Code = "k3s-reset-unfinished"
	ManagedByRancher Code = "k3s-managed-by-rancher"
)

// serverDataRules detects servers that have left the cluster's datastore, or that Salvor must not rebuild.
func serverDataRules() []rule {
	return []rule{
		{
			code: ServerOnSQLite, severity: Critical, needs: []Need{NeedStart}, embedded: true,
			find: findOnServers(onSQLite), params: []string{"file"},
			title:    "k3s server fell back to SQLite",
			finding:  "{subject} has no etcd data, so k3s started a separate cluster on SQLite ({file}).",
			repair:   "`salvor recover` moves the SQLite file aside and joins the server to the cluster again, or rebuilds the cluster if it has no quorum. Objects that were written to SQLite are not merged.",
			wrong:    "Adding `--cluster-init`: k3s converts the empty SQLite cluster to etcd. Joining other servers to this one.",
			messages: []string{"etcd datastore disabled"},
		},
		{
			code: ResetUnfinished, severity: Critical, needs: []Need{NeedStart}, embedded: true,
			find:       findOnServers(resetUnfinished),
			title:      "k3s cluster reset was left unfinished",
			finding:    "`k3s server --cluster-reset` was run on {subject}, but the procedure was not finished.",
			repair:     "If the other servers still have the cluster, `salvor recover` joins this one to them again. Otherwise it joins them to this one. If both sides have writes of their own, `salvor diagnose` lists the choices. To keep a deliberate restore, run `salvor restore survivor:MEMBER` with the server that was reset.",
			wrong:      "Deleting server/db on the other servers, or resetting them too: they may have the newest writes.",
			messages:   []string{"Managed etcd cluster membership was previously reset, please remove the cluster-reset flag", "cluster-reset was successfully performed, please remove the cluster-reset flag", "cannot perform cluster-reset while server URL is set"},
			references: []string{"k3s#5334"},
		},
		{
			code: ManagedByRancher, severity: Info, needs: []Need{NeedStart}, embedded: true,
			find: findProvisioned, params: []string{"manager"},
			title:      "Cluster is provisioned by Rancher",
			finding:    "{manager} provisions these servers, so Salvor diagnoses and backs them up, but does not rebuild them.",
			repair:     "Restore the cluster in Rancher. First save the newest writes: `salvor diagnose --verbose` shows which server has them, and `salvor snapshot salvage` turns its data dir into a snapshot.",
			wrong:      "Restoring it as a standalone cluster: Rancher rewrites the servers' settings and restarts them.",
			references: []string{"rke2#10289"},
		},
	}
}

func onSQLite(_ view.Cluster, m view.Member) ([]any, []i18n.Text) {
	if !m.OnSQLite() || m.Unmounted() {
		return nil, nil
	}
	return []any{m.Server().DatastorePath}, []i18n.Text{i18n.Textf("%s has no WAL, and the server is configured neither to join a cluster nor to create one", m.Config.DataDir)}
}

// resetUnfinished finds a server that has not started since its reset, or that the others have not joined.
func resetUnfinished(v view.Cluster, m view.Member) ([]any, []i18n.Text) {
	id, _ := m.ClusterID()
	switch {
	case m.ResetPending():
		return nil, verbatim(m.Server().PathsOf(cluster.ObstacleReset))
	case !m.ResetByHand() || !cluster.SharesURL(m.MemberList()[0].PeerURLs, slices.Concat(m.Config.PeerURLs, m.Facts.Start.Value.PeerURLs)):
		// A reset records the server's own URL, so another one is from etcdutl.
	case len(v.Members) > 1 && (m.WasForced() || !v.BuiltBySalvor(id)):
		return nil, []i18n.Text{i18n.Textf("the WAL of %s shows a reset, and its member list has 1 of %d {server|servers}", m.Config.Name, len(v.Members))}
	}
	return nil, nil
}

func findProvisioned(v view.Cluster) (out []occurrence) {
	for _, m := range v.Members {
		if by := m.Server().ManagedBy; by != "" {
			out = append(out, occurrenceOf("kubernetes", []any{by}, i18n.Textf("%s has a configuration file from %s", m.Config.Name, by)))
		}
	}
	return mergeBySubject(out)
}
