package agent

import (
	"context"
	"slices"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/workflow/notify"
)

// alertIfReplaced sends an alert for each backup of a cluster that has replaced the expected one.
// An agent with watch.every leaves that to its watcher. Without a kube-system UID, a backup is
// marked after every restore, so it raises no alert.
func (a *agentWork) alertIfReplaced(ctx context.Context, m catalog.Manifest) {
	if a.cfg.Watch.Every > 0 || m.Cluster.KubeSystemUID == "" {
		return
	}
	key := findingKey(rules.Finding{Code: rules.ClusterReplaced, Subject: "etcd"})
	if i := slices.IndexFunc(m.Missing, func(n catalog.Note) bool { return n.Code == catalog.OtherCluster }); i >= 0 {
		a.replaced.Store(true)
		a.alerts.Send(ctx, notify.Critical("finding", key), backup.NoteText(m.Missing[i]))
	} else if a.replaced.Load() && a.alerts.Send(ctx, notify.Critical("finding-recovery", key), i18n.New("verify.over", key)) {
		a.replaced.Store(false)
	}
}
