package hostfiles

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

// backedUp returns the entry of a file with the content "key" that belongs to the current user.
func backedUp(path string) Entry {
	return EntryOf(bundle.File{Path: path, Mode: 0o600, UID: os.Geteuid(), GID: os.Getegid(), Data: []byte("key")})
}

func TestCompareWithTheHost(t *testing.T) {
	file := func(content string, mode os.FileMode) func(string) error {
		return func(path string) error {
			if err := os.WriteFile(path, []byte(content), mode); err != nil {
				return err
			}
			return os.Chmod(path, mode) // regardless of the umask
		}
	}
	link := func(to string) func(string) error { return func(path string) error { return os.Symlink(to, path) } }
	for _, c := range []struct {
		name   string
		onHost func(path string) error
		backup func(*Entry)
		want   Status
		why    string
	}{
		{name: "missing", onHost: func(string) error { return nil }, want: Missing},
		{name: "same", onHost: file("key", 0o600), want: Same},
		{name: "truncated", onHost: file("", 0o600), want: Differs, why: "empty"},
		{name: "edited", onHost: file("new", 0o600), want: Differs, why: "content"},
		{name: "mode", onHost: file("key", 0o644), want: Differs, why: "mode is 0644, but 0600"},
		{name: "owner", onHost: file("key", 0o600), backup: func(e *Entry) { e.UID++ }, want: Differs, why: "owner is"},
		{name: "directory", onHost: func(path string) error { return os.Mkdir(path, 0o700) }, want: Differs, why: "file type"},
		{name: "dangling link instead of a file", onHost: link("nowhere"), want: Differs, why: "file type"},
		{name: "file instead of a link", onHost: file("key", 0o600), backup: func(e *Entry) { e.Link = "a" }, want: Differs, why: "file type"},
		{name: "same link", onHost: link("a"), backup: func(e *Entry) { e.Link = "a" }, want: Same},
		{name: "other link", onHost: link("b"), backup: func(e *Entry) { e.Link = "a" }, want: Differs, why: "links to b, but to a"},
	} {
		t.Run(c.name, func(t *testing.T) {
			e := backedUp(filepath.Join(t.TempDir(), "ca.key"))
			if err := c.onHost(e.Path); err != nil {
				t.Fatal(err)
			}
			if c.backup != nil {
				c.backup(&e)
			}
			if got := e.Compare(); got.Standing != c.want || !strings.Contains(got.Why, c.why) {
				t.Errorf("got %s (%s), want %s (%s)", got.Standing, got.Why, c.want, c.why)
			}
			if got, want := NoneInPlace([]Entry{e}), c.want != Same; got != want {
				t.Errorf("NoneInPlace = %t, want %t", got, want)
			}
		})
	}
}

func TestCompareRejectsUnsafePaths(t *testing.T) {
	for _, path := range []string{"", "/", "etc/ca.key", "/etc/../ca.key", "/etc//ca.key", "/etc/", "/etc/ca\x00key"} {
		if states, err := Compare([]Entry{backedUp(path)}); err == nil {
			t.Errorf("%q: got %v, want an error", path, states)
		}
	}
}

func TestCoveredMatchesWholePathElements(t *testing.T) {
	by := []string{"/etc/kubernetes/pki/", "/etc/hosts"}
	for path, want := range map[string]bool{
		"/etc/kubernetes/pki/etcd/ca.key": true,
		"/etc/kubernetes/pki":             true,
		"/etc/hosts":                      true,
		"/etc/kubernetes/pki.old/ca.key":  false,
		"/etc/hosts.allow":                false,
	} {
		if got := Covered(path, by); got != want {
			t.Errorf("Covered(%q) = %t, want %t", path, got, want)
		}
	}
}

// Loopback and wildcard addresses fit every host, so they cannot show that this is the right one.
func TestOnlyDistinctiveAddressesAreExpected(t *testing.T) {
	cfg := cluster.Config{Members: []cluster.Member{
		{Host: "cp-1", PeerURLs: []string{"https://203.0.113.77:2380"},
			ClientURLs: []string{"https://203.0.113.77:2379", "https://127.0.0.1:2379", "https://0.0.0.0:2379", "https://etcd.example:2379"}},
		{Host: "cp-2", PeerURLs: []string{"https://203.0.113.78:2380"}},
	}}
	expected, has, err := addresses(cfg, "cp-1")
	if want := []string{"203.0.113.77"}; err != nil || !slices.Equal(expected, want) || len(has) > 0 {
		t.Errorf("got expected %v, assigned %v, error %v; want expected %v and none assigned", expected, has, err, want)
	}
}
