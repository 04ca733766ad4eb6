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

// Renewal is one file whose certificate is renewed.
type Renewal struct {
	// Path is where the file really lies, and Digest the sha256 that it had: another
	// one there is somebody's who came first.
	Path   string `json:"path"`
	Digest string `json:"digest"`
	// Key is the file of the private key; the same where both lie in one, and empty
	// for a kubeconfig.
	Key string `json:"key,omitempty"`
	// Own tells that a program made it for itself, without a CA that lasts.
	Own bool `json:"own,omitempty"`
	// Signer and SignerKey are the files of the CA, on the machine that signs.
	Signer    string `json:"signer,omitempty"`
	SignerKey string `json:"signerKey,omitempty"`
	// Lifetime is how long kubeadm is told to let certificates live, where it is told.
	//
	// 0: see Lifetime.
	Lifetime cluster.Duration `json:"lifetime,omitzero"`
	// Old is the certificate itself (DER), where another machine signs.
	Old []byte `json:"old,omitempty"`
	// As is the name for which it is made instead: that of a kubelet whose machine could not
	// be asked.
	As string `json:"as,omitempty"`
}

// Task is what is renewed on one host.
type Task struct {
	Host  string
	Files []Renewal
	// From is the host that signs, if it is another: a worker has no CA's key.
	From string
	// Restart are the programs that do not take the new files by themselves, in the
	// order in which they may be restarted.
	Restart []string
	// Unseen tells that the host could not be asked: what is made for it stays on From.
	Unseen bool
}

// Reason says why nothing may be renewed.
type Reason string

// The reasons; package say has the sentences, with what to do instead.
const (
	// WrongClock: a host's clock is not that of the others. Args: by how much.
	WrongClock Reason = "clock"
	// NotYet: a certificate is not valid yet. Args: its path, from when on.
	NotYet Reason = "not-yet-valid"
	// CAExpired: the CA has ended itself. Args: its path, when.
	CAExpired Reason = "ca-expired"
	// CANotYet: the CA is not valid yet. Args: its path, from when on.
	CANotYet Reason = "ca-not-yet-valid"
	// NoKey: no host has the CA's private key. Args: the certificate, its issuer.
	NoKey Reason = "ca-without-key"
	// Denied: a file may not be read. Args: path, why.
	Denied Reason = "denied"
	// Missing: a file that programs name is gone or broken: there is nothing to go by.
	// Args: path, why. It does not stand in the way of others.
	Missing Reason = "missing"
	// Keyless: nothing here has the private key or names its file, so nobody uses the
	// certificate. Args: path. It does not stand in the way of others.
	Keyless Reason = "keyless"
	// Foreign: no program of the control plane uses the certificate, and it is somebody's
	// own access, made by a program for itself, or of a CA that is not at hand. Args: path.
	// It does not stand in the way of others.
	Foreign Reason = "foreign"
)

// Refusal is one reason, with where it was found.
type Refusal struct {
	Reason Reason
	Host   string
	Args   []string
}

// Text says it, with what to do instead.
func (r Refusal) Text() i18n.Text {
	args := []any{r.Host}
	for _, a := range r.Args {
		args = append(args, a)
	}
	return i18n.New("certs.refused."+string(r.Reason), args...)
}

// Decision is what a renewal would do. With a refusal it does nothing.
type Decision struct {
	Tasks    []Task
	Refusals []Refusal
	// Left are files that are left as they are, with the reason.
	Left []Refusal
}

// Decide chooses what is renewed: every certificate that has expired or ends within
// the given time, whoever holds it, CAs excepted. Machines without a list are passed
// over: who asks tells of them.
func Decide(machines []Machine, within time.Duration) Decision {
	d := decider{machines: machines, within: within}
	for _, m := range machines {
		if m.List == nil {
			continue
		}
		if off := time.Duration(m.Behind); off.Abs() > ClocksApart {
			d.refuse(WrongClock, m, off.Abs().String()) // by a wrong clock anything may look due, or nothing
		}
		for _, u := range m.Unread {
			if u.Denied {
				d.refuse(Denied, m, u.Path, u.Why)
			} else {
				d.out.Left = append(d.out.Left, Refusal{Missing, m.Host, []string{u.Path, u.Why}})
			}
		}
		for _, c := range m.Certificates {
			if !c.CA() {
				d.leaf(m, c)
			}
		}
	}
	if len(d.out.Refusals) > 0 {
		d.out.Tasks = nil
	}
	return d.out
}

type decider struct {
	machines []Machine
	within   time.Duration
	out      Decision
}

func (d *decider) refuse(why Reason, m Machine, args ...string) {
	r := Refusal{why, m.Host, args}
	if !slices.ContainsFunc(d.out.Refusals, func(o Refusal) bool { return o.Reason == why && o.Host == m.Host && slices.Equal(o.Args, args) }) {
		d.out.Refusals = append(d.out.Refusals, r)
	}
}

func (d *decider) leaf(m Machine, c Certificate) {
	state := m.State(c.Certificate, d.within)
	due := state == pki.Expired || state == pki.Expiring
	if why := d.leftAlone(m, c); why != "" {
		if due {
			d.out.Left = append(d.out.Left, Refusal{why, m.Host, []string{c.Source}})
		}
		return
	}
	if state == pki.NotYetValid {
		d.refuse(NotYet, m, c.Source, c.NotBefore.Format(time.RFC3339))
		return
	}
	r := Renewal{Path: c.Place(), Digest: c.Digest, Key: c.Key, Own: c.SelfSigned, Lifetime: d.validity(m)}
	from := m.Host
	if !r.Own {
		host, ca, ok := d.signer(m, c)
		switch {
		case !ok:
			return // a CA that has ended is in the way of what is still valid, too
		case !due:
			return
		case host == "":
			d.refuse(NoKey, m, c.Source, c.Issuer)
			return
		}
		r.Signer, r.SignerKey, from = ca.Place(), ca.Key, host
	}
	if c.Embedded {
		r.Key = ""
	}
	if from != m.Host {
		r.Old = c.DER
	}
	if due {
		d.add(m.Host, from, r, c.Users)
	}
}

// leftAlone says why a certificate is none of this renewal's business; empty when it is.
func (d *decider) leftAlone(m Machine, c Certificate) Reason {
	kubelet := func(u User) bool { return u.Program == programKubelet }
	switch {
	case c.Key == "" && !c.Embedded:
		return Keyless
	case c.SelfSigned && !slices.ContainsFunc(c.Users, kubelet), strings.HasPrefix(c.Place(), "/home/"):
		return Foreign
	case len(c.Users) > 0 || c.SelfSigned:
		return ""
	}
	refusals := d.out.Refusals
	host, _, ok := d.signer(m, c)
	d.out.Refusals = refusals // what nobody uses stands in nobody's way
	if !ok || host == "" {
		return Foreign
	}
	return ""
}

// validity is what a kubeadm configuration on this host says, else on any other: it
// lies where the cluster was made.
func (d *decider) validity(m Machine) cluster.Duration {
	for _, o := range append([]Machine{m}, d.machines...) {
		if o.List != nil && o.Validity > 0 {
			return o.Validity
		}
	}
	return 0
}

// signer finds a valid CA that signed a certificate, and the host that has its
// private key: its own one, or another. Without a key the host is empty. ok is false
// where the CA itself is not valid, which is refused.
func (d *decider) signer(m Machine, c Certificate) (host string, ca Certificate, ok bool) {
	var bad *Refusal
	for _, o := range append([]Machine{m}, d.machines...) {
		if o.List == nil {
			continue
		}
		for _, a := range o.Certificates {
			if !a.CA() || c.SignerPublicKey == "" || a.PublicKey != c.SignerPublicKey {
				continue
			}
			switch o.State(a.Certificate, 0) {
			case pki.Expired:
				bad = cmp.Or(bad, &Refusal{CAExpired, o.Host, []string{a.Source, a.NotAfter.Format(time.RFC3339)}})
				continue
			case pki.NotYetValid:
				bad = cmp.Or(bad, &Refusal{CANotYet, o.Host, []string{a.Source, a.NotBefore.Format(time.RFC3339)}})
				continue
			}
			if ok = true; a.Key != "" {
				return o.Host, a, true
			}
		}
	}
	if !ok && bad != nil {
		d.refuse(bad.Reason, Machine{Host: bad.Host}, bad.Args...)
		return "", ca, false
	}
	return "", ca, true
}

func (d *decider) add(host, from string, r Renewal, users []User) {
	if from == host {
		from = ""
	}
	i := slices.IndexFunc(d.out.Tasks, func(t Task) bool { return t.Host == host && t.From == from })
	if i < 0 {
		d.out.Tasks = append(d.out.Tasks, Task{Host: host, From: from})
		i = len(d.out.Tasks) - 1
	}
	t := &d.out.Tasks[i]
	if !slices.ContainsFunc(t.Files, func(o Renewal) bool { return o.Path == r.Path }) {
		t.Files = append(t.Files, r)
	}
	for _, u := range users {
		if u.Program != programSalvor && (!u.Reloads || r.Own) && !slices.Contains(t.Restart, u.Program) {
			t.Restart = append(t.Restart, u.Program)
		}
	}
	slices.SortFunc(t.Restart, func(a, b string) int { return cmp.Compare(order(a), order(b)) })
}
