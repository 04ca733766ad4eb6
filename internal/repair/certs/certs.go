// Package certs lists the certificates of a control plane on one machine, decides
// which of them are renewed, and makes their successors. It writes no file, and no
// private key that it reads leaves it.
package certs

import (
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/pki"
)

// Machine is one host's answer.
type Machine struct {
	Host string `json:"host"`
	// Why tells why it has no list; then it lacks its time and all that belongs to a list.
	Why string `json:"why,omitempty"`
	// Gone tells that the configuration has given it up.
	Gone bool `json:"gone,omitempty"`
	// Behind is how much its clock is behind the asking machine's; negative when it
	// is ahead.
	Behind cluster.Duration `json:"behind,omitzero"`
	*List
}

// List is what one machine has.
type List struct {
	// At is what the machine's own clock said: its programs judge by it.
	At           time.Time     `json:"at"`
	Certificates []Certificate `json:"certificates"`
	// Ports are those that answered, with what they show.
	Ports []Port `json:"ports,omitempty"`
	// Unread are files that are named and could not be read.
	Unread []Unread `json:"unread,omitempty"`
	// Validity is how long kubeadm lets certificates live: certificateValidityPeriod,
	// where a file here says it.
	Validity cluster.Duration `json:"validity,omitzero"`
}

// Certificate is one that lies in a file. Its source is the path by which programs know
// it, and its use "ca", "server" or "client"; whether it is a stranger is not asked.
type Certificate struct {
	cluster.Certificate
	// Embedded tells that the file is a kubeconfig.
	Embedded bool `json:"embedded,omitempty"`
	// File is where it really lies, if its source is a link.
	File string `json:"file,omitempty"`
	// Digest is the sha256 of the file as a whole.
	Digest string `json:"digest"`
	// PublicKey is the sha256 of its public key: a CA that was renewed keeps it.
	PublicKey string `json:"publicKey"`
	// Key is the file of its private key; empty when it is not on this machine.
	Key string `json:"key,omitempty"`
	// WrongKey tells that what lies there is not its key, or nothing: its program is
	// told to look there.
	WrongKey bool `json:"wrongKey,omitempty"`
	// Signer is the file of the CA that signed it; empty when it is not on this
	// machine.
	Signer string `json:"signer,omitempty"`
	// SignerPublicKey is the public key of that CA, as PublicKey.
	SignerPublicKey string `json:"signerPublicKey,omitempty"`
	// DER is the certificate itself, where another machine has to sign its successor.
	DER []byte `json:"der,omitempty"`
	// SelfSigned tells that a program made it for itself, as kubelets do, or that it
	// is a root.
	SelfSigned bool `json:"selfSigned,omitempty"`
	// Users are the programs that it is configured for.
	Users []User `json:"users,omitempty"`
}

// User is a program that a certificate is configured for.
type User struct {
	Program string `json:"program"`
	// Reloads tells that it takes a renewed one by itself.
	Reloads bool `json:"reloads"`
	// Former tells that it still works with the one before: it has to be restarted.
	Former bool `json:"former,omitempty"`
}

// Port is what a program shows its clients.
type Port struct {
	Program string `json:"program"`
	URL     string `json:"url"`
	// Certificate is what it shows.
	Certificate cluster.Certificate `json:"certificate"`
	// File is that of the certificate which it ought to show; empty when the program
	// makes its own.
	File string `json:"file,omitempty"`
	// Former tells that it shows another one than lies there.
	Former bool `json:"former,omitempty"`
}

// Unread is a file that could not be read.
type Unread struct {
	Path string `json:"path"`
	Why  string `json:"why"`
	// Denied tells that another user could read it.
	Denied bool `json:"denied,omitempty"`
}

// Place is the file in which a certificate really lies.
func (c Certificate) Place() string {
	if c.File != "" {
		return c.File
	}
	return c.Source
}

// CA tells whether it signs others.
func (c Certificate) CA() bool { return c.Use == useCA }

// What a certificate is for.
const (
	useCA     = "ca"
	useServer = "server"
	useClient = "client"
)

// State judges a certificate by the machine's own clock.
func (l List) State(c cluster.Certificate, within time.Duration) pki.State {
	return pki.Judge(c, l.At, within)
}

// Restart names the programs that work with a certificate from before, or with an
// expired one of their own making, in the order in which they may be restarted.
func (l List) Restart() []string {
	var out []string
	add := func(program string) {
		if !slices.Contains(out, program) {
			out = append(out, program)
		}
	}
	for _, c := range l.Certificates {
		for _, u := range c.Users {
			if u.Former {
				add(u.Program)
			}
		}
	}
	for _, p := range l.Ports {
		// One that a program made for itself is made anew at its start.
		if p.Former || p.File == "" && l.State(p.Certificate, 0) == pki.Expired {
			add(p.Program)
		}
	}
	slices.SortFunc(out, func(a, b string) int { return order(a) - order(b) })
	return out
}

// order is that in which a control plane's programs are started.
func order(program string) int {
	return slices.Index([]string{programEtcd, programAPIServer, programControllers, programScheduler, programKubelet}, program)
}

// ClocksApart is how far a host's clock may be from ours before nothing is renewed
// that it judges.
const ClocksApart = time.Minute
