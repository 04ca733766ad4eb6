package workflow

import (
	"context"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/daemon/agent"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
)

// webhook returns the configured webhook, or nil if there is none.
func webhook(cfg cluster.Config) func(context.Context, agent.Event) error {
	if cfg.Backup == nil || cfg.Backup.WebhookFile == "" {
		return nil
	}
	return agent.Webhook(backup.Expand(cfg.Backup.WebhookFile), cfg.Backup.WebhookFormat)
}

// agentWebhook returns the webhook for backup events. A chat or alerting service shows the text
// without the event name, so the text is expanded to a full sentence in the operator's language.
func (w *Workflow) agentWebhook(cfg cluster.Config) func(context.Context, agent.Event) error {
	send := webhook(cfg)
	if send == nil || !forPeople(cfg) {
		return send
	}
	return func(ctx context.Context, e agent.Event) error {
		switch e.Event {
		case "failure":
			e.Text = i18n.New("watch.failure", e.Explain()).In(w.Progress.Lang)
		case "recovery":
			e.Text = i18n.New("watch.recovery").In(w.Progress.Lang)
		case "target-failure":
			e.Text = i18n.New("watch.target-failure", e.Target, e.Explain()).In(w.Progress.Lang)
		case "target-recovery":
			e.Text = i18n.New("watch.target-recovery", e.Target).In(w.Progress.Lang)
		}
		return send(ctx, e)
	}
}

// forPeople reports whether the webhook uses a service's message format rather than the raw event.
func forPeople(cfg cluster.Config) bool {
	return cfg.Backup != nil && cfg.Backup.WebhookFormat != ""
}

func (w *Workflow) post(ctx context.Context, cfg cluster.Config, e agent.Event, text i18n.Text) error {
	e.Cluster, e.Agent, e.At, e.Text = cfg.Cluster, w.By, time.Now().UTC(), text.In(w.Progress.Lang)
	return webhook(cfg)(ctx, e)
}

// critical returns a critical alert or its resolution. Both need the same severity, because
// Alertmanager pairs them by their labels.
func critical(event, subject string) agent.Event {
	return agent.Event{Event: event, Subject: subject, Severity: string(diagnose.Critical)}
}

// notify logs an event and posts it to the webhook, if there is one. It returns false if that fails.
func (w *Workflow) notify(ctx context.Context, cfg cluster.Config, e agent.Event, text i18n.Text) bool {
	if w.Progress.Log("%s", cluster.PrintableLine(text.In(w.Progress.Lang))); webhook(cfg) == nil {
		return true
	}
	err := w.post(ctx, cfg, e, text)
	if err != nil {
		w.Progress.Log("%v", err)
	}
	return err == nil
}

// TryWebhook sends a test event.
func (w *Workflow) TryWebhook(ctx context.Context, cfg cluster.Config) error {
	if webhook(cfg) == nil {
		return i18n.Errorf("salvor.yaml has no backup.webhookFile (docs/WATCH.md)")
	}
	return w.post(ctx, cfg, agent.Event{Event: "test"}, i18n.New("watch.test"))
}
