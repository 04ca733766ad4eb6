// Package standby keeps a copy of one control plane's data ready for another, and tells
// whether that one could stand in for it.
package standby

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

// State is what a standby has.
type State struct {
	// Backup is the one from which the copy was made, At the moment that it shows.
	Backup   string    `json:"backup,omitempty"`
	At       time.Time `json:"at,omitzero"`
	Revision int64     `json:"revision,omitempty"`
	// Bytes and SHA256 are those of its file.
	Bytes  int64  `json:"bytes,omitempty"`
	SHA256 string `json:"sha256,omitempty"`
	// KubeSystemUID tells whose data it is.
	KubeSystemUID string `json:"kubeSystemUID,omitempty"`
	// ClusterID is that of the first one's etcd.
	ClusterID string `json:"clusterID,omitempty"`
	// Settings are those that both control planes must share, keys as digests.
	Settings map[string]string `json:"settings,omitempty"`
	// Fenced is when a takeover began.
	Fenced time.Time `json:"fenced,omitzero"`
	// Case is that of its second plan.
	Case string `json:"case,omitempty"`
	// Pending are the first one's machines that were off then, and are not disabled yet.
	Pending []string `json:"pending,omitempty"`
}

// Folder holds the state and the copy, which is not sealed.
type Folder string

// FolderOf gives that of a machine for a first control plane.
func FolderOf(h cluster.Host, first string) Folder {
	return Folder(filepath.Join(h.State(), "standby", url.PathEscape(first)))
}

// Whole reads the copy, and tells whether every byte is right.
func (f Folder) Whole(s State) bool {
	file, err := os.Open(f.Copy(s))
	if err != nil {
		return false
	}
	defer file.Close()
	sum := sha256.New()
	_, err = io.Copy(sum, file)
	return err == nil && hex.EncodeToString(sum.Sum(nil)) == s.SHA256
}

// Copy is the path of the snapshot.
func (f Folder) Copy(s State) string { return filepath.Join(string(f), s.SHA256+".db") }

func (f Folder) file() string { return filepath.Join(string(f), "state.json") }

// Read gives the zero state where there is none.
func (f Folder) Read() (s State, err error) {
	b, err := os.ReadFile(f.file())
	if errors.Is(err, fs.ErrNotExist) {
		return s, nil
	} else if err = cmp.Or(err, json.Unmarshal(b, &s)); err != nil {
		return s, i18n.Errorf("read %s: %w", f.file(), err)
	}
	return s, nil
}

// Change changes the state, one process at a time.
func (f Folder) Change(do func(*State) error) error {
	lock, err := os.Open(string(f))
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return err
	}
	s, err := f.Read()
	if err != nil {
		return err
	}
	if err := do(&s); err != nil {
		return err
	}
	b, _ := json.Marshal(s) // plain data
	if err := durable.WriteFile(f.file(), b, 0o600); err != nil {
		return err
	}
	older, err := filepath.Glob(f.Copy(State{SHA256: "*"}))
	for _, path := range older {
		if path != f.Copy(s) {
			err = errors.Join(err, os.Remove(path))
		}
	}
	return err
}

// Take makes a file below the folder the copy, unless there is a newer one.
func (f Folder) Take(path string, next State) error {
	return f.Change(func(s *State) error {
		if s.At.After(next.At) && f.Whole(*s) {
			return nil
		}
		next.Fenced, next.Case, next.Pending = s.Fenced, s.Case, s.Pending
		*s = next
		return os.Rename(path, f.Copy(next))
	})
}

// Settings gives what an API server must have like the first one's, for nodes and pods to go on with it.
func Settings(c bundle.Command) map[string]string {
	flags, out := cmdline.Flags(c.Argv), map[string]string{}
	for _, name := range []string{"service-account-issuer", "service-cluster-ip-range"} {
		out[name] = flags[name]
	}
	for _, name := range []string{"client-ca-file", "requestheader-client-ca-file", "service-account-signing-key-file"} {
		out[name] = fmt.Sprintf("%.8x", sha256.Sum256(bytes.Join(bytes.Fields(c.File(flags[name])), nil)))
	}
	out["version"] = regexp.MustCompile(`:v\d+\.\d+`).FindString(c.Image)
	keys, _ := kube.ReadEncryption(c.File(flags["encryption-provider-config"])) // there may be none
	out["encryption-provider-config"], out["etcd-prefix"] = keys.Digest(), cmp.Or(flags["etcd-prefix"], "/registry")
	return out
}

// Differing names the settings that are not the same.
func Differing(a, b map[string]string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(a)), func(name string) bool { return a[name] == b[name] })
}

// Misfits says why the API server of a machine could not serve the copy at the first one's URL.
func (s State) Misfits(host string, c bundle.Command, at string) (out []i18n.Text) {
	for _, name := range Differing(Settings(c), s.Settings) {
		out = append(out, i18n.New("standby.differs", host, name))
	}
	chain, _ := pki.ParsePEM(c.File(cmdline.Flags(c.Argv)["tls-cert-file"]))
	if u, err := url.Parse(at); err == nil && (len(chain) == 0 || chain[0].VerifyHostname(u.Hostname()) != nil) {
		out = append(out, i18n.New("standby.name", host, u.Hostname()))
	}
	return out
}

// Cramped names the members whose disks lack room for a takeover: for the copy as it arrives,
// the data dir that is built of it, and a log.
func (s State) Cramped(f cluster.Facts) (out []i18n.Text) {
	need := 2*s.Bytes + 256<<20
	for _, h := range f.Hosts {
		for _, m := range h.Members {
			if free := int64(m.Space.Value.FreeBytes); m.Space.OK && free < need {
				out = append(out, i18n.New("standby.room", h.Name, m.Space.Value.Path, free>>20, need>>20))
			}
		}
	}
	return out
}
