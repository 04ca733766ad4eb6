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

// State describes a standby's copy of the data, and the progress of a takeover.
type State struct {
	// Backup is the ID of the backup that the copy was built from. At is the time of its data.
	Backup   string    `json:"backup,omitempty"`
	At       time.Time `json:"at,omitzero"`
	Revision int64     `json:"revision,omitempty"`
	// Bytes and SHA256 are the size and the checksum of the copy.
	Bytes  int64  `json:"bytes,omitempty"`
	SHA256 string `json:"sha256,omitempty"`
	// KubeSystemUID identifies the Kubernetes cluster that the data belongs to.
	KubeSystemUID string `json:"kubeSystemUID,omitempty"`
	// ClusterID is the primary's etcd cluster ID.
	ClusterID string `json:"clusterID,omitempty"`
	// Settings are the API server settings that both control planes must share. Keys appear as hashes.
	Settings map[string]string `json:"settings,omitempty"`
	// Fenced is when a takeover began.
	Fenced time.Time `json:"fenced,omitzero"`
	// Case is the case that restores the data during the takeover.
	Case string `json:"case,omitempty"`
	// Pending lists the primary's hosts that were off during the takeover and are not disabled yet.
	Pending []string `json:"pending,omitempty"`
}

// Dir is the directory that holds the state and the copy. The copy is not encrypted.
type Dir string

// DirOf returns the directory on host h for the named primary cluster.
func DirOf(h cluster.Host, primary string) Dir {
	return Dir(filepath.Join(h.StatePath(), "standby", url.PathEscape(primary)))
}

// Intact reports whether the copy matches its checksum.
func (f Dir) Intact(s State) bool {
	file, err := os.Open(f.Copy(s))
	if err != nil {
		return false
	}
	defer file.Close()
	sum := sha256.New()
	_, err = io.Copy(sum, file)
	return err == nil && hex.EncodeToString(sum.Sum(nil)) == s.SHA256
}

// Copy returns the path of the snapshot file.
func (f Dir) Copy(s State) string { return filepath.Join(string(f), s.SHA256+".db") }

func (f Dir) file() string { return filepath.Join(string(f), "state.json") }

// Read returns the state, or the zero state if none is stored.
func (f Dir) Read() (s State, err error) {
	b, err := os.ReadFile(f.file())
	if errors.Is(err, fs.ErrNotExist) {
		return s, nil
	} else if err = cmp.Or(err, json.Unmarshal(b, &s)); err != nil {
		return s, i18n.Errorf("read %s: %w", f.file(), err)
	}
	return s, nil
}

// Change updates the state under a file lock, and deletes copies that the state no longer refers to.
func (f Dir) Change(do func(*State) error) error {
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
	b, _ := json.Marshal(s) // cannot fail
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

// Install makes a file below the directory the current copy, unless a newer intact copy exists.
func (f Dir) Install(path string, next State) error {
	return f.Change(func(s *State) error {
		if s.At.After(next.At) && f.Intact(*s) {
			return nil
		}
		next.Fenced, next.Case, next.Pending = s.Fenced, s.Case, s.Pending
		*s = next
		return os.Rename(path, f.Copy(next))
	})
}

// Settings returns the API server settings that must match the primary's for existing nodes and pods
// to keep working.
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

// Differing returns the names of the settings in a that have another value in b.
func Differing(a, b map[string]string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(a)), func(name string) bool { return a[name] == b[name] })
}

// Mismatches returns the reasons why a host's API server could not serve the copy at the primary's
// URL.
func (s State) Mismatches(host string, c bundle.Command, primaryURL string) (out []i18n.Text) {
	for _, name := range Differing(Settings(c), s.Settings) {
		out = append(out, i18n.New("standby.differs", "%s: the API server's --%s differs from the primary's.", host, name))
	}
	chain, _ := pki.ParsePEM(c.File(cmdline.Flags(c.Argv)["tls-cert-file"]))
	if u, err := url.Parse(primaryURL); err == nil && (len(chain) == 0 || chain[0].VerifyHostname(u.Hostname()) != nil) {
		out = append(out, i18n.New("standby.name", "%s: the API server's certificate is not valid for %s.", host, u.Hostname()))
	}
	return out
}

// SpaceProblems returns a message for each member without enough free space for a takeover, which
// needs space for the copy, the data dir built from it, and a WAL.
func (s State) SpaceProblems(f cluster.Facts) (out []i18n.Text) {
	need := 2*s.Bytes + 256<<20
	for _, h := range f.Hosts {
		for _, m := range h.Members {
			if free := int64(m.Space.Value.FreeBytes); m.Space.OK && free < need {
				out = append(out, i18n.New("standby.room",
					"%s: %s has %d MiB free, but a takeover needs %d MiB.", h.Name, m.Space.Value.Path, free>>20, need>>20))
			}
		}
	}
	return out
}
