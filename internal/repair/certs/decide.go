package certs

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/pki"
)

// Renewal describes the renewal of the certificate in one file.
type Renewal struct {
	// Path is the file's real path, and Digest its SHA-256 at planning time. A different digest
	// means that the file has been changed since.
	Path   string `json:"path"`
	Digest string `json:"digest"`
	// Key is the path of the private key. It equals Path if one file holds both, and is empty for
	// a kubeconfig.
	Key string `json:"key,omitempty"`
	// SelfSigned is true if a component generated the certificate itself, so there is no CA to sign with.
	SelfSigned bool `json:"own,omitempty"`
	// Signer and SignerKey are the paths of the CA's certificate and key on the signing host.
	Signer    string `json:"signer,omitempty"`
	SignerKey string `json:"signerKey,omitempty"`
	// Lifetime is kubeadm's configured certificate validity period, if there is one.
	//
	// If it is zero, the function Lifetime chooses a period.
	Lifetime cluster.Duration `json:"lifetime,omitzero"`
	// Old is the current certificate in DER. It is set if another host signs.
	Old []byte `json:"old,omitempty"`
	// CommonName replaces the common name. It is used to issue a certificate for the kubelet of an
	// unreachable host.
	CommonName string `json:"as,omitempty"`
}

// Task is the renewals for one host.
type Task struct {
	Host  string
	Files []Renewal
	// From is the signing host, if it differs from Host. Workers do not have the CA's key.
	From string
	// Restart lists the components that do not reload the new files, in restart order.
	Restart []string
	// Unreachable is true if Host was unreachable. Its new files then stay on From.
	Unreachable bool
	// Reissue lists the certificates that the distribution renews when it is restarted.
	Reissue []Certificate
}

// Reason is why a renewal is refused or a file is skipped.
type Reason string

// The reasons. Their messages say what to do instead.
const (
	// WrongClock means that a host's clock is off. Argument: by how much.
	WrongClock Reason = "clock"
	// NotYet means that a certificate is not valid yet. Arguments: its path, its start time.
	NotYet Reason = "not-yet-valid"
	// CAExpired means that the CA itself has expired. Arguments: its path, its expiry time.
	CAExpired Reason = "ca-expired"
	// CANotYet means that the CA is not valid yet. Arguments: its path, its start time.
	CANotYet Reason = "ca-not-yet-valid"
	// NoKey means that no host has the CA's private key. Arguments: the certificate, its issuer.
	NoKey Reason = "ca-without-key"
	// Denied means that permission to read a file was denied. Arguments: the path, the error.
	Denied Reason = "denied"
	// Missing means that a referenced file is missing or invalid, so there is nothing to
	// model a new certificate on. Arguments: the path, the error. It does not block other renewals.
	Missing Reason = "missing"
	// Keyless means that the certificate's private key is neither present nor configured, so
	// nothing uses it. Argument: the path. It does not block other renewals.
	Keyless Reason = "keyless"
	// Foreign means that the certificate is not Salvor's to renew: it is a user's own credential,
	// is self-signed and not a kubelet's, or is unused and its CA is unavailable. Argument: the
	// path. It does not block other renewals.
	Foreign Reason = "foreign"
)

// Refusal is a Reason, with the host and the details that it applies to.
type Refusal struct {
	Reason Reason
	Host   string
	Args   []string
	// Cause, if set, is the last argument as a translatable message.
	Cause i18n.Text
}

// Text returns the message, including what to do instead.
func (r Refusal) Text() i18n.Text {
	args := []any{r.Host}
	for _, a := range r.Args {
		args = append(args, a)
	}
	if !r.Cause.IsZero() {
		args[len(args)-1] = r.Cause
	}
	switch r.Reason {
	case WrongClock:
		return i18n.New("certs.refused.clock",
			"The clock of %[1]s differs from this host's by %[2]s, so expiry cannot be checked reliably. Compare both with a third clock (date -u), correct the wrong one, then try again.", args...)
	case NotYet:
		return i18n.New("certs.refused.not-yet-valid",
			"%[2]s on %[1]s is not valid before %[3]s. Check the clock first (date -u). If it is correct, the certificate was issued with a wrong clock; reissue it with `kubeadm certs renew`.", args...)
	case CAExpired:
		return i18n.New("certs.refused.ca-expired",
			"The CA %[2]s on %[1]s expired on %[3]s, so new certificates signed by it would also be rejected. Replace the CA on every host first: `salvor cluster certs new-ca`.", args...)
	case CANotYet:
		return i18n.New("certs.refused.ca-not-yet-valid",
			"The CA %[2]s on %[1]s is not valid before %[3]s, so the clock is wrong. Correct it (check with date -u), then try again.", args...)
	case NoKey:
		return i18n.New("certs.refused.ca-without-key",
			"%[2]s on %[1]s was signed by %[3]s, and no host in salvor.yaml has that CA's private key. Sign it where the key is kept (on kubeadm, `kubeadm certs generate-csr` writes the requests), or restore the key from a backup (`salvor vault put-back`).", args...)
	case Denied:
		return i18n.New("certs.refused.denied",
			"Permission denied reading %[2]s on %[1]s. Run salvor as root on that host (`sudo: true` in salvor.yaml).", args...)
	case Missing:
		return i18n.New("certs.refused.missing",
			"%[2]s on %[1]s cannot be read (%[3]s), so it cannot be renewed. Restore it with `salvor vault put-back` or, on kubeadm, create it with `kubeadm init phase certs`.", args...)
	case Foreign:
		return i18n.New("certs.refused.foreign", "%[2]s on %[1]s is skipped: no control plane component uses it.", args...)
	case Keyless:
		return i18n.New("certs.refused.keyless",
			"%[2]s on %[1]s is skipped: its private key is not on that host, so nothing uses it.", args...)
	}
	return i18n.Textf("%s: %s", r.Host, r.Reason)
}

// Decision is what a renewal would do. If there is any refusal, there are no tasks.
type Decision struct {
	Tasks    []Task
	Refusals []Refusal
	// Skipped are the skipped files, with the reasons.
	Skipped []Refusal
}

// Decide selects every certificate that has expired or expires within the given time, except CAs.
// It skips hosts without a list; the caller reports those.
func Decide(hosts []HostReport, within time.Duration) Decision {
	d := decider{hosts: hosts, within: within}
	for _, report := range hosts {
		if report.List == nil {
			continue
		}
		if off := time.Duration(report.Behind); off.Abs() > MaxClockSkew {
			d.refuse(WrongClock, report, off.Abs().String()) // with a wrong clock, expiry cannot be determined
		}
		for _, u := range report.Unread {
			switch {
			case u.Denied:
				d.addRefusal(Refusal{Reason: Denied, Host: report.Host, Args: []string{u.Path, u.Why}, Cause: u.Explain()})
			case u.Reissue != "":
				t := d.task(report.Host, "")
				t.Reissue = append(t.Reissue, Certificate{Certificate: cluster.Certificate{Source: u.Path}, Reissue: u.Reissue})
			default:
				d.out.Skipped = append(d.out.Skipped, Refusal{Reason: Missing, Host: report.Host, Args: []string{u.Path, u.Why}, Cause: u.Explain()})
			}
		}
		for _, c := range report.Certificates {
			switch {
			case c.CA():
			case c.Reissue != "":
				d.decideReissue(report, c)
			default:
				d.decideLeaf(report, c)
			}
		}
	}
	if len(d.out.Refusals) > 0 {
		d.out.Tasks = nil
	}
	return d.out
}

type decider struct {
	hosts  []HostReport
	within time.Duration
	out    Decision
}

func (d *decider) refuse(why Reason, m HostReport, args ...string) {
	d.addRefusal(Refusal{Reason: why, Host: m.Host, Args: args})
}

// addRefusal records a refusal, unless it is a duplicate.
func (d *decider) addRefusal(r Refusal) {
	if !slices.ContainsFunc(d.out.Refusals, func(o Refusal) bool { return o.Reason == r.Reason && o.Host == r.Host && slices.Equal(o.Args, r.Args) }) {
		d.out.Refusals = append(d.out.Refusals, r)
	}
}

// decideLeaf plans the renewal of a leaf certificate if it is due, or records why it cannot be
// renewed.
func (d *decider) decideLeaf(report HostReport, c Certificate) {
	state := report.State(c.Certificate, d.within)
	due := state == pki.Expired || state == pki.Expiring
	if why := d.skipReason(report, c); why != "" {
		if due {
			d.out.Skipped = append(d.out.Skipped, Refusal{Reason: why, Host: report.Host, Args: []string{c.Source}})
		}
		return
	}
	if state == pki.NotYetValid {
		d.refuse(NotYet, report, c.Source, c.NotBefore.Format(time.RFC3339))
		return
	}
	r := Renewal{Path: c.RealPath(), Digest: c.Digest, Key: c.Key, SelfSigned: c.SelfSigned, Lifetime: d.validity(report)}
	signingHost := report.Host
	if !r.SelfSigned {
		host, ca, ok := d.findSigner(report, c)
		switch {
		case !ok:
			return // findSigner recorded a refusal: an invalid CA blocks the renewal even if c is not due
		case !due:
			return
		case host == "":
			d.refuse(NoKey, report, c.Source, c.Issuer)
			return
		}
		r.Signer, r.SignerKey, signingHost = ca.RealPath(), ca.Key, host
	}
	if c.Embedded {
		r.Key = ""
	}
	if signingHost != report.Host {
		r.Old = c.DER
	}
	if due {
		d.addRenewal(report.Host, signingHost, r, c.Users)
	}
}

// skipReason returns why a certificate is not part of the renewal, or "" if it is.
func (d *decider) skipReason(m HostReport, c Certificate) Reason {
	kubelet := func(u User) bool { return u.Program == programKubelet }
	switch {
	case c.Key == "" && !c.Embedded:
		return Keyless
	case c.SelfSigned && !slices.ContainsFunc(c.Users, kubelet), strings.HasPrefix(c.RealPath(), "/home/"):
		return Foreign
	case len(c.Users) > 0 || c.SelfSigned:
		return ""
	}
	refusals := d.out.Refusals
	host, _, ok := d.findSigner(m, c)
	d.out.Refusals = refusals // an unused certificate must not block the renewal
	if !ok || host == "" {
		return Foreign
	}
	return ""
}

// validity returns kubeadm's validity period from this host, or else from any other. The kubeadm
// configuration is usually only on the host where the cluster was created.
func (d *decider) validity(m HostReport) cluster.Duration {
	for _, o := range append([]HostReport{m}, d.hosts...) {
		if o.List != nil && o.Validity > 0 {
			return o.Validity
		}
	}
	return 0
}

// findSigner finds the valid CA that signed c, and a host with its private key, preferring the host of m. host is
// empty if none has the key. If the CA is expired or not valid yet, findSigner records a refusal and
// returns false.
func (d *decider) findSigner(m HostReport, c Certificate) (host string, ca Certificate, ok bool) {
	var invalidCA *Refusal
	for _, report := range append([]HostReport{m}, d.hosts...) {
		if report.List == nil {
			continue
		}
		for _, candidate := range report.Certificates {
			if !candidate.CA() || c.SignerPublicKey == "" || candidate.PublicKey != c.SignerPublicKey {
				continue
			}
			switch report.State(candidate.Certificate, 0) {
			case pki.Expired:
				invalidCA = cmp.Or(invalidCA, &Refusal{Reason: CAExpired, Host: report.Host, Args: []string{candidate.Source, candidate.NotAfter.Format(time.RFC3339)}})
				continue
			case pki.NotYetValid:
				invalidCA = cmp.Or(invalidCA, &Refusal{Reason: CANotYet, Host: report.Host, Args: []string{candidate.Source, candidate.NotBefore.Format(time.RFC3339)}})
				continue
			}
			ok = true
			if candidate.Key != "" {
				return report.Host, candidate, true
			}
		}
	}
	if !ok && invalidCA != nil {
		d.refuse(invalidCA.Reason, HostReport{Host: invalidCA.Host}, invalidCA.Args...)
		return "", ca, false
	}
	return "", ca, true
}

// addRenewal adds r to the task for host. from is the host that has the CA key.
func (d *decider) addRenewal(host, from string, r Renewal, users []User) {
	if from == host {
		from = ""
	}
	t := d.task(host, from)
	if !slices.ContainsFunc(t.Files, func(o Renewal) bool { return o.Path == r.Path }) {
		t.Files = append(t.Files, r)
	}
	for _, u := range users {
		needsRestart := !u.Reloads || r.SelfSigned
		if u.Program != programSalvor && needsRestart && !slices.Contains(t.Restart, u.Program) {
			t.Restart = append(t.Restart, u.Program)
		}
	}
	slices.SortFunc(t.Restart, func(a, b string) int { return cmp.Compare(startOrder(a), startOrder(b)) })
}

// task returns the task for a host and a signing host, and adds it if necessary.
func (d *decider) task(host, from string) *Task {
	i := slices.IndexFunc(d.out.Tasks, func(t Task) bool { return t.Host == host && t.From == from })
	if i < 0 {
		d.out.Tasks = append(d.out.Tasks, Task{Host: host, From: from})
		i = len(d.out.Tasks) - 1
	}
	return &d.out.Tasks[i]
}
