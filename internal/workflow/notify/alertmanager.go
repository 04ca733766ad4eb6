package notify

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Stage identifies one of the later messages of a power failure. It becomes the alert's subject label.
type Stage string

// The stages of a power failure.
const (
	StageStopping Stage = "stopping"
	StageGivenUp  Stage = "given-up"
	StageFailed   Stage = "failed"
	StageNoBackup Stage = "no-backup"
	StageNoRoom   Stage = "no-room"
	StageUnsaved  Stage = "state-unsaved"
)

// Power returns the event for a stage of a power failure.
func Power(stage Stage) Event { return Event{Event: "power", Stage: stage} }

// alertID distinguishes the alerts of one topic.
type alertID struct{ subject, severity string }

// alerts returns the alerts that the event raises or resolves. Alerting services do not notify about a new
// text, so each later message of a power failure is an alert of its own, and the resolution ends them all.
func (e Event) alerts() (all []alertID) {
	for stage, severity := range map[Stage]string{StageStopping: "critical", StageGivenUp: "critical", StageFailed: "critical",
		StageNoBackup: "warning", StageNoRoom: "warning", StageUnsaved: "warning"} {
		if e.topic() == "power" && (e.Resolves() || e.Stage == stage) {
			all = append(all, alertID{string(stage), severity})
		}
	}
	if len(all) > 0 && !e.Resolves() {
		return all
	}
	return append(all, alertID{e.Subject + e.Target, cmp.Or(e.Severity, "warning")})
}

// alertmanagerBody formats the event for Alertmanager's /api/v2/alerts.
func (e Event) alertmanagerBody() (body []object) {
	for _, a := range e.alerts() {
		body = append(body, e.alert(a.subject, a.severity))
	}
	return body
}

func (e Event) alert(subject, severity string) object {
	return object{"startsAt": e.At.Add(-time.Second), "endsAt": e.At.Add(e.lifetime()), "annotations": object{"summary": e.Text, "agent": e.Agent},
		"labels": object{"alertname": "Salvor", "cluster": e.Cluster, "about": e.topic(), "subject": subject, "severity": severity}}
}

// lifetime returns how long the alert fires on a replica that receives nothing more about it.
func (e Event) lifetime() time.Duration {
	switch {
	case e.Resolves():
		return 0
	case e.isInformational():
		return 5 * time.Minute
	case e.RepeatEvery > 0:
		return max(4*e.RepeatEvery, 15*time.Minute) // checks take longer during an outage
	}
	return 30 * 24 * time.Hour
}

// topic returns a label that is the same for an alert and its resolution.
func (e Event) topic() string {
	if e.Event == "failure" || e.Event == "recovery" {
		return "backup"
	}
	first, _, _ := strings.Cut(e.Event, "-")
	return first
}

// replicaURLs returns the lines of a webhook file, except comments and the signing secret of another service.
func replicaURLs(content string) (urls []string) {
	for line := range strings.Lines(content) {
		if line = strings.TrimSpace(line); strings.ContainsAny(line, ":.") && !strings.HasPrefix(line, "#") {
			urls = append(urls, line)
		}
	}
	return urls
}

// replicaGrace is how long the other replicas may take once one has accepted an alert.
const replicaGrace = 5 * time.Second

// sendToReplicas sends to every URL, because Alertmanager's replicas do not share alerts
// (prometheus.io/docs/alerting/latest/high_availability). One of them is enough, unless needAll is set.
func sendToReplicas(ctx context.Context, urls []string, needAll bool, send func(ctx context.Context, to string) error) error {
	if len(urls) == 1 {
		return send(ctx, urls[0])
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan error)
	for i, to := range urls {
		go func() {
			err := send(ctx, to)
			if err != nil {
				err = i18n.Errorf("replica %d of Alertmanager: %w", i+1, err)
			}
			results <- err
		}()
	}
	var failures []error
	for range urls {
		if err := <-results; err != nil {
			failures = append(failures, err)
		} else if !needAll {
			time.AfterFunc(replicaGrace, cancel)
		}
	}
	if needAll || len(failures) == len(urls) {
		return errors.Join(failures...)
	}
	return nil
}
