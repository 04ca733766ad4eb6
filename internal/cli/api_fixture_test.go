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

// post creates objects, including their status, from a YAML list of "COLLECTION: OBJECT".
func (s apiFixture) post(text string) {
	s.Helper()
	var all []map[string]fields
	check(s.TB, yaml.Unmarshal([]byte(text), &all))
	for _, one := range all {
		for path, o := range one {
			s.eventually(func() error { _, err := s.api.Do(s.Context(), http.MethodPost, path, o, nil); return err })
			if o["status"] != nil && o["kind"] == nil {
				s.send(http.MethodPatch, path+"/"+edit.Text(o, "metadata", "name")+"/status", fields{"status": o["status"]})
			}
		}
	}
}

func (s apiFixture) send(method, path string, body any) {
	s.Helper()
	_, err := s.api.Do(s.Context(), method, path, body, nil)
	check(s.TB, err)
}

func (s apiFixture) eventually(try func() error) {
	s.Helper()
	for last := range wait.Attempts() {
		if err := try(); err == nil || last {
			check(s.TB, err)
			return
		}
	}
}

// field returns a field of an object, formatted with fmt. words is its space-separated path.
func (s apiFixture) field(path, words string) string {
	s.Helper()
	var o fields
	s.eventually(func() (err error) { o, _, err = s.api.Object(s.Context(), path); return err })
	return fmt.Sprint(edit.Get(o, strings.Fields(words)...))
}

// absent is what field returns for a missing field.
const absent = "<nil>"

func (s apiFixture) wantField(path, words, want string) {
	s.Helper()
	if got := s.field(path, words); got != want {
		s.Errorf("%s has %s %s, want %s", path, words, got, want)
	}
}

func (s apiFixture) waitForField(path, words, want string) {
	s.Helper()
	s.eventually(func() error {
		if got := s.field(path, words); !strings.Contains(got, want) {
			return fmt.Errorf("%s has %s %s, want %s", path, words, got, want)
		}
		return nil
	})
}

// wantOutput runs a command line and checks that its output contains each string, or does not if
// the string starts with "!". It returns the case directory that the output names.
func (r etcdFixture) wantOutput(code int, line string, want ...string) string {
	r.Helper()
	out := r.salvor(code, strings.Fields(line)...)
	for _, w := range want {
		if w, not := strings.CutPrefix(w, "!"); strings.Contains(strings.Join(strings.Fields(out), " "), w) == not {
			r.Errorf("salvor %s: want output containing %q = %v\n%s", line, w, !not, out)
		}
	}
	return regexp.MustCompile(regexp.QuoteMeta(r.at("cases")) + `/[\w.-]+`).FindString(out)
}

// appendConfig appends lines to salvor.yaml.
func (r etcdFixture) appendConfig(lines string) {
	text, err := os.ReadFile(r.at("salvor.yaml"))
	check(r.TB, errors.Join(err, os.WriteFile(r.at("salvor.yaml"), append(text, lines+"\n"...), 0o600)))
}
