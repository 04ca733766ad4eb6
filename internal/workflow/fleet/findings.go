package fleet

import (
	"errors"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/redact"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/heartbeat"
	"github.com/salvor-project/salvor/internal/vault/target"
	"github.com/salvor-project/salvor/internal/workflow/status"
)

// Code identifies a kind of finding.
type Code string

// The codes of the findings.
const (
	// InvalidConfig means that the configuration file cannot be used.
	InvalidConfig Code = "invalid-config"
	// Duplicate means that an earlier file describes the same cluster.
	Duplicate Code = "duplicate"
	// Unreachable means that the target could not be read.
	Unreachable Code = "unreachable"
	// NeverPublished means that the target has no status of the cluster.
	NeverPublished Code = "never-published"
	// Silent means that the status is too old.
	Silent Code = "silent"
	// Replayed means that an old status was put in place of a newer one.
	Replayed Code = "replayed"
	// FutureTime means that the status is dated in the future.
	FutureTime Code = "future-time"
	// Untrusted means that the status has no valid signature by a key in vault.trusted.
	Untrusted Code = "untrusted"
	// OtherCluster means that the status has another cluster's name or kube-system UID.
	OtherCluster Code = "other-cluster"
	// Oversized means that the status is too large to be read.
	Oversized Code = "oversized"
	// Unreadable means that the status is damaged, or has a newer format.
	Unreadable Code = "unreadable"
)

// Finding is a reason why a status cannot be relied on.
type Finding struct {
	Code Code `json:"code"`
	// State is "remark" if the status is only missing or old, and another target has a current one.
	State status.State `json:"state"`
	// Target is absent if the finding is about the configuration file.
	Target string    `json:"target,omitempty"`
	Text   i18n.Text `json:"text"`
}

// maxUploadDelay is how long after its signing a status may be stored. It includes clock differences.
const maxUploadDelay = 4 * time.Minute

// reading is the verdict on one target. The finding is zero if the status is current.
type reading struct {
	Finding
	// document is nil unless the status is authentic, this cluster's, and not dated in the future.
	document *Document
}

func rejected(code Code, state status.State, text i18n.Text) reading {
	return reading{Finding: Finding{Code: code, State: state, Text: text}}
}

// errorText returns the message of an error without credentials. It can quote a configuration file.
func errorText(err error) i18n.Text {
	text := i18n.ErrorText(err)
	if redacted := string(redact.Secrets([]byte(text.String()))); redacted != text.String() {
		return i18n.Verbatim(redacted)
	}
	return text
}

// judge checks a stored status. seen is the time of the newest one that was read there before.
func (s source) judge(o stored, seen, now time.Time) reading {
	switch {
	case errors.Is(o.err, target.ErrNotFound) && !seen.IsZero():
		return rejected(Silent, status.Problem, i18n.Textf("the status was deleted"))
	case errors.Is(o.err, target.ErrNotFound):
		return rejected(NeverPublished, status.Unknown, i18n.Textf("no agent has published a status: set watch.every and run `salvor protect`"))
	case errors.Is(o.err, heartbeat.ErrTooLarge):
		return rejected(Oversized, status.Problem, errorText(o.err))
	case errors.Is(o.err, target.ErrAbsent):
		return rejected(Unreachable, status.Unknown, i18n.Textf("the vault's directory was not found: mount it on this machine, or add an S3 target"))
	case o.err != nil:
		return rejected(Unreachable, status.Unknown, errorText(o.err))
	}
	d, err := decode(o.content, s.trusted)
	otherUID := d.KubeSystemUID != "" && s.kubeSystemUID != "" && d.KubeSystemUID != s.kubeSystemUID
	ahead := max(d.Published.Sub(now), d.Report.At.Sub(now))
	switch {
	case errors.Is(err, catalog.ErrKey), errors.Is(err, catalog.ErrForged):
		return rejected(Untrusted, status.Problem, i18n.Textf("the status has no valid signature by a key in vault.trusted"))
	case err != nil:
		return rejected(Unreadable, status.Unknown, errorText(err))
	case d.Report.Cluster != s.cluster || otherUID:
		return rejected(OtherCluster, status.Problem, i18n.Textf("the status is of another cluster: %q with kube-system UID %q", d.Report.Cluster, d.KubeSystemUID))
	case ahead > heartbeat.MaxSkew:
		return rejected(FutureTime, status.Problem, i18n.Textf("the status is dated %s in the future: check the clocks here and on %s", i18n.Ago(ahead), d.Agent))
	}
	r := judgeAge(d, o.Object, seen, now)
	r.document = &d
	return r
}

func judgeAge(d Document, o target.Object, seen, now time.Time) reading {
	switch delay := o.Modified.Sub(d.Published); {
	case d.Object != o.Key || d.Published.Before(seen):
		return rejected(Replayed, status.Problem, i18n.Textf("an old status was put back: check who can write to the target"))
	case now.Before(d.expires()): // a delay then only shows that the store's clock is ahead
		return reading{}
	case delay > maxUploadDelay:
		return rejected(Replayed, status.Problem, i18n.Textf("the status was stored %s after it was signed: it was replayed, or the clock on %s is wrong", i18n.Ago(delay), d.Agent))
	}
	return rejected(Silent, status.Problem, i18n.Textf("no status for %s: the agents are down, or cannot write to the target", i18n.Ago(now.Sub(d.Report.At))))
}
