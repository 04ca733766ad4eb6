package agent

import (
	"context"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/retention"
)

// updateDivergence sends an alert when a backup finds that the members' data differs, and resolves it
// when a later one finds that all agree. The watcher cannot see that, because it reads no hashes.
func (a *Agent) updateDivergence(ctx context.Context, m catalog.Manifest) {
	key := findingKey(rules.Finding{Code: rules.Diverged, Subject: "backup"})
	alerts, _ := a.sharedAlerts(ctx)
	alerted := alerts.Diverged || a.Status().Diverged
	if note, differ := retention.MembersDiffer(m); differ {
		a.config.Log.With("backup", m.ID).Error("%s", backup.NoteText(note))
		alerted = alerted || a.sendFinding(ctx, "finding", key, m.ID, backup.NoteText(note))
	} else if alerted && m.Unanimous() {
		alerted = !a.sendFinding(ctx, "finding-recovery", key, m.ID, i18n.New("verify.over", "Recovered: %s.", key))
	}
	recorded := alerted == alerts.Diverged || a.updateSharedAlerts(ctx, func(t *AlertState) { t.Diverged = alerted })
	a.update(func(s *Status) { s.Diverged = alerted && !recorded })
}

// sendFinding sends or resolves the alert of a critical finding that a backup has made.
func (a *Agent) sendFinding(ctx context.Context, kind, key, backupID string, text i18n.Text) bool {
	e := a.event(kind, text, 0, backupID)
	e.Subject, e.Severity = key, string(rules.Critical)
	return a.send(ctx, e)
}
