// Package notify sends alerts and their resolutions to a webhook, in the formats of chat and
// alerting services.
package notify

import (
	"context"
	"log/slog"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/progress"
)

// Notifier sends the events of one cluster to the webhook in its salvor.yaml.
type Notifier struct {
	// Post sends an event as it is. It is nil if no webhook is configured.
	Post func(context.Context, Event) error
	// ForPeople is true if the webhook uses a service's message format rather than the raw event.
	ForPeople bool

	cluster, sender string
	out             progress.Reporter
}

// New returns the Notifier of a cluster.
func New(w *workflow.Workflow, cfg cluster.Config) Notifier {
	n := Notifier{cluster: cfg.Cluster, sender: w.By, out: w.Progress}
	if b := cfg.Backup; b != nil && b.WebhookFile != "" {
		n.Post, n.ForPeople = Webhook(backup.Expand(b.WebhookFile), b.WebhookFormat), b.WebhookFormat != ""
	}
	return n
}

// Send logs an event and posts it to the webhook, if there is one. It returns false if that fails.
func (n Notifier) Send(ctx context.Context, e Event, text i18n.Text) bool {
	log := n.out.Log.With("event", e.Event, "subject", e.Subject)
	log.Log(e.level(), i18n.Verbatim(cluster.PrintableLine(text.In(n.out.Lang))))
	if n.Post == nil {
		return true
	}
	err := n.deliver(ctx, e, text)
	if err != nil {
		log.Error("%v", err)
	}
	return err == nil
}

// level returns the level at which an event is logged.
func (e Event) level() slog.Level {
	switch {
	case e.Resolves() || e.isInformational():
		return slog.LevelInfo
	case e.Severity == string(rules.Critical):
		return slog.LevelError
	}
	return slog.LevelWarn
}

// Test sends a test event.
func (n Notifier) Test(ctx context.Context) error {
	if n.Post == nil {
		return i18n.Errorf("salvor.yaml has no backup.webhookFile (docs/WATCH.md)")
	}
	return n.deliver(ctx, Event{Event: "test"}, i18n.New("watch.test"))
}

func (n Notifier) deliver(ctx context.Context, e Event, text i18n.Text) error {
	e.Cluster, e.Agent, e.At, e.Text = n.cluster, n.sender, time.Now().UTC(), text.In(n.out.Lang)
	return n.Post(ctx, e)
}

// Critical returns a critical alert or its resolution. Both need the same severity, because
// Alertmanager pairs them by their labels.
func Critical(event, subject string) Event {
	return Event{Event: event, Subject: subject, Severity: string(rules.Critical)}
}
