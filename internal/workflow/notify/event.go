package notify

import (
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Event is an alert or its resolution. It is the body of the POST request to the URL in
// backup.webhookFile.
type Event struct {
	// Event is the type. Backups send "failure" and "recovery". A target without a copy of the newest
	// backup sends "target-failure" and "target-recovery". The shipped log on a target sends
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
}

// Explain returns the event's text for printing.
func (e Event) Explain() i18n.Text { return i18n.Recorded(e.Text, e.Message) }
