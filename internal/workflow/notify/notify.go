// Package notify sends alerts and their resolutions to a webhook, in the formats of chat and
// alerting services.
package notify

import (
	"context"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/workflow"
)

// Configured returns the configured webhook, or nil if there is none.
func Configured(cfg cluster.Config) func(context.Context, Event) error {
	if cfg.Backup == nil || cfg.Backup.WebhookFile == "" {
		return nil
	}
	return Webhook(backup.Expand(cfg.Backup.WebhookFile), cfg.Backup.WebhookFormat)
}

// ForPeople reports whether the webhook uses a service's message format rather than the raw event.
func ForPeople(cfg cluster.Config) bool {
	return cfg.Backup != nil && cfg.Backup.WebhookFormat != ""
}

func deliver(ctx context.Context, w *workflow.Workflow, cfg cluster.Config, e Event, text i18n.Text) error {
	e.Cluster, e.Agent, e.At, e.Text = cfg.Cluster, w.By, time.Now().UTC(), text.In(w.Progress.Lang)
	return Configured(cfg)(ctx, e)
}

// Critical returns a critical alert or its resolution. Both need the same severity, because
// Alertmanager pairs them by their labels.
func Critical(event, subject string) Event {
	return Event{Event: event, Subject: subject, Severity: string(diagnose.Critical)}
}

// Send logs an event and posts it to the webhook, if there is one. It returns false if that fails.
func Send(ctx context.Context, w *workflow.Workflow, cfg cluster.Config, e Event, text i18n.Text) bool {
	if w.Progress.Log("%s", cluster.PrintableLine(text.In(w.Progress.Lang))); Configured(cfg) == nil {
		return true
	}
	err := deliver(ctx, w, cfg, e, text)
	if err != nil {
		w.Progress.Log("%v", err)
	}
	return err == nil
}

// Test sends a test event.
func Test(ctx context.Context, w *workflow.Workflow, cfg cluster.Config) error {
	if Configured(cfg) == nil {
		return i18n.Errorf("salvor.yaml has no backup.webhookFile (docs/WATCH.md)")
	}
	return deliver(ctx, w, cfg, Event{Event: "test"}, i18n.New("watch.test"))
}
