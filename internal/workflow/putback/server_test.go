package putback

import (
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

func TestWhatAServerGetsBack(t *testing.T) {
	paths := []string{"/server/ca.key", "/server/psk", "/server/token", "/unit", "/password", "/etc/hosts"}
	for name, c := range map[string]struct {
		files   string // for each path: = is the same, x differs, - is missing
		running []string
		want    string
	}{
		"an empty cluster":            {"xxxx=x", []string{"cp-1"}, "/server/ca.key /server/psk /server/token"},
		"a new installation":          {"xxxxxx", []string{"cp-1"}, "/server/ca.key /server/psk /server/token /unit /password"},
		"installed but never started": {"---x-x", nil, "/server/ca.key /server/psk /server/token /unit /password"},
		"a rotated CA and token":      {"x=xx=x", nil, ""},
		"lost keys, a rotated token":  {"--xx=x", nil, "/server/ca.key /server/psk"},
		"running on deleted files":    {"---==x", []string{"cp-1"}, ""},
	} {
		l := &Line{bundle: bundle.Host{Server: &distro.ArchivedServer{Dir: "/server", Identity: paths[:2], Settings: paths[3:4], NodeIdentity: paths[4:5]}}}
		found := hostfiles.Facts{Running: c.running}
		for i, path := range paths {
			s := map[byte]hostfiles.State{'=': {Standing: hostfiles.Same}, '-': {Standing: hostfiles.Missing}, 'x': {Standing: hostfiles.Differs, Why: "content"}}[c.files[i]]
			s.Path = path
			l.bundle.Files, found.Files = append(l.bundle.Files, bundle.File{Path: path}), append(found.Files, s)
		}
		l.evaluate(found, nil, false)
		var written []string
		for _, h := range FilesByHost([]*Line{l}, nil) {
			for _, f := range h.Files {
				written = append(written, f.Path)
			}
		}
		if got := strings.Join(written, " "); got != c.want {
			t.Errorf("%s: writes %q, want %q", name, got, c.want)
		}
	}
}
