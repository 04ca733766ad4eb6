package cli

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/test/wait"
)

// post makes objects with their status, from a list of COLLECTION: OBJECT.
func (s shop) post(text string) {
	s.Helper()
	var all []map[string]fields
	check(s.TB, yaml.Unmarshal([]byte(text), &all))
	for _, one := range all {
		for path, o := range one {
			s.soon(func() error { _, err := s.api.Do(s.Context(), http.MethodPost, path, o, nil); return err })
			if o["status"] != nil && o["kind"] == nil {
				s.send(http.MethodPatch, path+"/"+edit.Text(o, "metadata", "name")+"/status", fields{"status": o["status"]})
			}
		}
	}
}

func (s shop) send(method, path string, body any) {
	s.Helper()
	_, err := s.api.Do(s.Context(), method, path, body, nil)
	check(s.TB, err)
}

func (s shop) soon(try func() error) {
	s.Helper()
	for last := range wait.Attempts() {
		if err := try(); err == nil || last {
			check(s.TB, err)
			return
		}
	}
}

// field gives one of an object by words, as fmt prints it.
func (s shop) field(path, words string) string {
	s.Helper()
	var o fields
	s.soon(func() (err error) { o, _, err = s.api.Object(s.Context(), path); return err })
	return fmt.Sprint(edit.Get(o, strings.Fields(words)...))
}

// absent is such a field that is not there.
const absent = "<nil>"

func (s shop) is(path, words, want string) {
	s.Helper()
	if got := s.field(path, words); got != want {
		s.Errorf("%s has %s %s, want %s", path, words, got, want)
	}
}

func (s shop) becomes(path, words, want string) {
	s.Helper()
	s.soon(func() error {
		if got := s.field(path, words); !strings.Contains(got, want) {
			return fmt.Errorf("%s has %s %s, want %s", path, words, got, want)
		}
		return nil
	})
}

// says runs a command line and demands some words; after a ! that they are missing. It gives
// the case that the command has made.
func (r registry) says(code int, line string, want ...string) string {
	r.Helper()
	out := r.salvor(code, strings.Fields(line)...)
	for _, w := range want {
		if w, not := strings.CutPrefix(w, "!"); strings.Contains(strings.Join(strings.Fields(out), " "), w) == not {
			r.Errorf("salvor %s: %q is wanted: %v\n%s", line, w, !not, out)
		}
	}
	return regexp.MustCompile(regexp.QuoteMeta(r.at("cases")) + `/[\w.-]+`).FindString(out)
}

// configured adds lines to salvor.yaml.
func (r registry) configured(lines string) {
	text, err := os.ReadFile(r.at("salvor.yaml"))
	check(r.TB, errors.Join(err, os.WriteFile(r.at("salvor.yaml"), append(text, lines+"\n"...), 0o600)))
}
