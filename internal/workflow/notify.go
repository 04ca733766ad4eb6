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

// webhook is that of a configuration; nil where it has none.
func webhook(cfg cluster.Config) func(context.Context, agent.Event) error {
	if cfg.Backup == nil || cfg.Backup.WebhookFile == "" {
		return nil
	}
	return agent.Webhook(backup.Expand(cfg.Backup.WebhookFile), cfg.Backup.WebhookFormat)
}

// agentWebhook is that for the events of backups. People read a service's message without
// the event's name, so it has to say what is the matter, and in their language.
func (w *Workflow) agentWebhook(cfg cluster.Config) func(context.Context, agent.Event) error {
	send := webhook(cfg)
	if send == nil || !forPeople(cfg) {
		return send
	}
	return func(ctx context.Context, e agent.Event) error {
		switch e.Event {
		case "failure":
			e.Text = i18n.New("watch.failure", e.Text).In(w.Lang)
		case "recovery":
			e.Text = i18n.New("watch.recovery").In(w.Lang)
		case "target-failure":
			e.Text = i18n.New("watch.target-failure", e.Target, e.Text).In(w.Lang)
		case "target-recovery":
			e.Text = i18n.New("watch.target-recovery", e.Target).In(w.Lang)
		}
		return send(ctx, e)
	}
}

// forPeople tells a webhook that gets a service's form, and not the event itself.
func forPeople(cfg cluster.Config) bool {
	return cfg.Backup != nil && cfg.Backup.WebhookFormat != ""
}

func (w *Workflow) post(ctx context.Context, cfg cluster.Config, e agent.Event, text i18n.Text) error {
	e.Cluster, e.Agent, e.At, e.Text = cfg.Cluster, w.By, time.Now().UTC(), text.In(w.Lang)
	return webhook(cfg)(ctx, e)
}

// critical is a trouble that needs a person, or its end: Alertmanager pairs them by their labels.
func critical(event, subject string) agent.Event {
	return agent.Event{Event: event, Subject: subject, Severity: string(diagnose.Critical)}
}

// notify tells the log and the webhook; false if that has failed.
func (w *Workflow) notify(ctx context.Context, cfg cluster.Config, e agent.Event, text i18n.Text) bool {
	if w.log("%s", cluster.PrintableLine(text.In(w.Lang))); webhook(cfg) == nil {
		return true
	}
	err := w.post(ctx, cfg, e, text)
	if err != nil {
		w.log("%v", err)
	}
	return err == nil
}

// TryWebhook sends a test.
func (w *Workflow) TryWebhook(ctx context.Context, cfg cluster.Config) error {
	if webhook(cfg) == nil {
		return i18n.Errorf("salvor.yaml has no backup.webhookFile (docs/WATCH.md)")
	}
	return w.post(ctx, cfg, agent.Event{Event: "test"}, i18n.New("watch.test"))
}
