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
	log.Log(e.logLevel(), i18n.Verbatim(cluster.PrintableLine(text.In(n.out.Lang))))
	if n.Post == nil {
		return true
	}
	err := n.deliver(ctx, e, text)
	if err != nil {
		log.Error("%v", err)
	}
	return err == nil
}

func (e Event) logLevel() slog.Level {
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
		return i18n.Errorf("salvor.yaml has no backup.webhookFile (docs/guides/monitoring.md)")
	}
	return n.deliver(ctx, Event{Event: "test"}, i18n.New("watch.test", "This is a test: the webhook works."))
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

// Event is an alert or its resolution. It is the body of the POST request to the URL in
// backup.webhookFile.
type Event struct {
	// Event is the type. Backups send "failure" and "recovery". A target without a copy of the newest
	// backup sends "target-failure" and "target-recovery", and one that is short of space sends "space"
	// and "space-recovery". The shipped log on a target sends
	// "log-behind", "log-gap", "log-stopped", "log-unreadable" and "log-current". `verify --for` sends
	// "verify-failure" and "verify-recovery". The watcher sends "finding" and "finding-recovery".
	// Self-healing sends "heal", "heal-recovery" and "healed". The others are "power", "ups", "standby"
	// and "fenced", each also with the suffix "-recovery", and "test".
	Event   string    `json:"event"`
	Cluster string    `json:"cluster"`
	Agent   string    `json:"agent"`
	At      time.Time `json:"at"`
	// Text is the message. It is in English for backups, and in the language of --lang for findings
	// and checks.
	Text string `json:"text"`
	// Failures is the number of consecutive failures.
	Failures int    `json:"failures"`
	Backup   string `json:"backup,omitempty"`
	// Subject is the check or finding that the event is about, if any.
	Subject string `json:"subject,omitempty"`
	// Severity is the severity of the finding.
	Severity string `json:"severity,omitempty"`
	// Target is the target that the event is about, if any.
	Target string `json:"target,omitempty"`
	// Message is Text as a translatable message. It is set for backup events, and is not sent.
	Message i18n.Text `json:"-"`
	// RepeatEvery is the interval at which the sender repeats the alert until it is resolved, if it does.
	RepeatEvery time.Duration `json:"-"`
	// Stage is set for the later messages of a power failure.
	Stage Stage `json:"-"`
}

// Explain returns the event's text for printing.
func (e Event) Explain() i18n.Text { return i18n.Recorded(e.Text, e.Message) }
