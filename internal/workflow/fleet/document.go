package fleet

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/redact"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/heartbeat"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
	"github.com/salvor-project/salvor/internal/workflow/status"
)

// documentKind is part of the signed data, so no other vault document can pass as a status.
const documentKind catalog.Kind = "status"

const (
	formatVersion = 1
	// maxMessage limits the JSON of a published message. A longer one is cut to shortMessage characters.
	maxMessage, shortMessage = 3000, 400
)

// Document is the status that an agent publishes. It is signed, but not encrypted.
type Document struct {
	Version int `json:"version"`
	// Object is its key on the target, and Published is when it was signed.
	Object    string    `json:"object"`
	Published time.Time `json:"published"`
	// Every is how often the agent publishes.
	Every         cluster.Duration `json:"every"`
	Agent         string           `json:"agent"`
	KubeSystemUID string           `json:"kubeSystemUID,omitempty"`
	// Checked is when the vault, the certificates and the quarantine were checked.
	Checked time.Time     `json:"checked"`
	Report  status.Report `json:"report"`
}

// Publish signs the document and stores it.
func (d Document) Publish(ctx context.Context, w *heartbeat.Writer, signer ed25519.PrivateKey) error {
	d.Version, d.Report = formatVersion, publishable(d.Report)
	return w.Write(ctx, func(key string, at time.Time) ([]byte, error) {
		d.Object, d.Published = key, at
		return catalog.Sign(documentKind, d, signer)
	})
}

// expires returns when the cluster counts as silent. Five intervals let another agent take over.
func (d Document) expires() time.Time {
	return d.Report.At.Add(5 * min(max(time.Duration(d.Every), time.Minute), 10*time.Minute))
}

// publishable returns a copy of r that is small and free of credentials. It omits the errors behind an
// unknown result, which can name objects and accounts. Findings can still quote log lines.
func publishable(r status.Report) status.Report {
	if r.Agent != nil {
		r.Agent = new(*r.Agent)
	}
	if r.Survival != nil {
		r.Survival = new(*r.Survival)
	}
	for _, c := range r.Checks() {
		c.Facts = nil
		if c.State == status.Unknown && len(c.Text.Nested) > 0 {
			c.Text = i18n.Textf("unknown: `salvor status` shows why")
		}
		if b, _ := json.Marshal(c.Text); len(b) > maxMessage || !bytes.Equal(b, redact.Secrets(b)) {
			c.Text = i18n.Verbatim(fmt.Sprintf("%.*s", shortMessage, redact.Secrets([]byte(c.Text.String()))))
		}
	}
	r.Log.Targets = withoutMessages(r.Log.Targets)
	return r
}

func withoutMessages(all []raftlog.Status) (out []raftlog.Status) {
	for _, s := range all {
		s.Gap, s.Why, s.WhyText = nil, "", i18n.Text{}
		out = append(out, s)
	}
	return out
}

// decode verifies and validates a stored status.
func decode(b []byte, trusted []ed25519.PublicKey) (d Document, err error) {
	err = catalog.Verify(documentKind, b, trusted, &d)
	switch {
	case d.Version > formatVersion:
		return d, i18n.Errorf("the status has format %d: upgrade Salvor on this machine", d.Version)
	case err != nil:
		return d, err
	case d.Version != formatVersion || d.Published.IsZero() || d.Report.At.IsZero():
		return d, catalog.ErrDamaged
	}
	for _, c := range d.Report.Checks() {
		if renderedSize(c.Text) > heartbeat.MaxSize {
			return d, catalog.ErrDamaged
		}
	}
	d.Report.Log.Targets = withoutMessages(d.Report.Log.Targets)
	d.Report.ApplyDefaultSurvival()
	return d, nil
}

// renderedSize estimates the length of a message. Verbs such as %[1]s repeat an argument, so one
// cluster's small status could otherwise exhaust the memory of the reader.
func renderedSize(t i18n.Text) (size float64) {
	for _, arg := range t.Args {
		size += float64(len(arg))
	}
	for _, nested := range t.Nested {
		size += renderedSize(nested)
	}
	return float64(len(t.Key)) + size*float64(1+strings.Count(t.Key, "["))
}
