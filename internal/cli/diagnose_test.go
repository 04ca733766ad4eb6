package cli

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/test/wait"
)

// document parses the output of -o json.
func document(t *testing.T, text string) map[string]any {
	t.Helper()
	var doc map[string]any
	if err := json.Unmarshal([]byte(text), &doc); err != nil {
		t.Fatalf("%v in %s", err, text)
	}
	return doc
}

// TestIntegrationEvidencePack collects evidence from a broken cluster. Diagnosing the archive, the case or the
// facts file must give exactly the same result as the live run.
func TestIntegrationEvidencePack(t *testing.T) {
	s := newFixture(t, "majority-lost")
	pack := s.path("pack.tgz")
	s.must(0, "evidence", "--to", pack)
	directory := s.newestCase()
	var want diagnose.Diagnosis
	check(t, directory.Read(casefile.DiagnosisFile, &want))
	stored, err := os.ReadFile(directory.Path(casefile.DiagnosisFile))
	check(t, err)
	for _, from := range []string{pack, directory.Dir, directory.Name(), directory.Path(casefile.FactsFile)} {
		e := s.must(3, "diagnose", "--case", from, "-o", "json")
		doc := document(t, e.out)
		delete(doc, "kind")
		got, err := json.Marshal(doc)
		check(t, err)
		var live map[string]any
		check(t, json.Unmarshal(stored, &live))
		as, err := json.Marshal(live)
		check(t, err)
		if !bytes.Equal(got, as) {
			t.Errorf("--case %s differs from the live diagnosis:\n%s\n%s", from, got, as)
		}
	}
	if want.Scenario != diagnose.MajorityLost || want.Cause == nil || want.Cause.Code != rules.DataDirLost {
		t.Errorf("got scenario %s and cause %+v, want a majority lost with its data dirs", want.Scenario, want.Cause)
	}
	if info, err := os.Stat(pack); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the pack is readable by others: %v %v", info.Mode(), err)
	}
	sums, files := unpack(t, pack)
	for _, line := range strings.Split(strings.TrimSpace(sums), "\n") {
		sum, name, _ := strings.Cut(line, "  ")
		if got := sha256.Sum256(files[name]); hex.EncodeToString(got[:]) != sum {
			t.Errorf("%s does not match SHA256SUMS", name)
		}
		delete(files, name)
	}
	if len(files) > 0 {
		t.Errorf("%d files are missing from SHA256SUMS", len(files))
	}
	if !strings.Contains(sums, "-log.txt") || !strings.Contains(sums, "-files.json") || !strings.Contains(sums, casefile.FactsFile) {
		t.Errorf("the pack lacks logs, listings or facts:\n%s", sums)
	}
	if e := s.salvor(faults{}, "diagnose", "--case", s.path("salvor.yaml")); e.code != 1 {
		t.Errorf("--case a file without facts: got exit code %d, want 1", e.code)
	}
}

func unpack(t *testing.T, file string) (sums string, files map[string][]byte) {
	t.Helper()
	f, err := os.Open(file)
	check(t, err)
	defer f.Close()
	z, err := gzip.NewReader(f)
	check(t, err)
	files = map[string][]byte{}
	for r := tar.NewReader(z); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return sums, files
		}
		check(t, err)
		b, err := io.ReadAll(r)
		check(t, err)
		_, name, _ := strings.Cut(h.Name, "/")
		if path.Base(name) == "SHA256SUMS" {
			sums = string(b)
			continue
		}
		files[name] = b
	}
}

// TestIntegrationDiagnoseFlags checks --fail-on, --prometheus, Markdown output and --watch.
func TestIntegrationDiagnoseFlags(t *testing.T) {
	s := newFixture(t, "stopped")
	metrics := s.path("salvor.prom")
	s.must(3, "diagnose", "--prometheus", metrics, "--fail-on", "critical")
	b, err := os.ReadFile(metrics)
	check(t, err)
	for _, want := range []string{`salvor_scenario{availability="T3",data="D0",scenario="stopped"} 1`, `code="etcd-member-stopped",confidence="certain",severity="critical",subject="m1"} 1`,
		`salvor_member_state{host="m1",member="m1",state="stopped"} 1`, `salvor_findings{severity="critical"} 4`} {
		if !strings.Contains(string(b), want) {
			t.Errorf("the metrics lack %s:\n%s", want, b)
		}
	}
	if e := s.must(3, "diagnose", "-o", "md"); !strings.HasPrefix(e.out, "# T3 D0") || !strings.Contains(e.out, "`etcd-member-stopped`") {
		t.Errorf("Markdown: %s", e.out)
	}
	for _, wrong := range [][]string{{"--fail-on", "info"}, {"--watch", "-o", "json"}, {"--watch", "--case", "x"}, {"--every", "1ms"}} {
		s.must(2, append([]string{"diagnose"}, wrong...)...)
	}
	p, finish := s.start(faults{}, "diagnose", "--watch", "--every", "1s", "--prometheus", metrics)
	for range 2 {
		last := modified(t, metrics)
		wait.For(t, "the next diagnosis", func() bool { return modified(t, metrics).After(last) })
	}
	check(t, p.Signal(syscall.SIGINT))
	if e := finish(); e.code != 130 || strings.Count(e.out, "T3 D0") < 2 {
		t.Errorf("--watch: got exit code %d after %d diagnoses, want 130 after at least 2:\n%s", e.code, strings.Count(e.out, "T3 D0"), e.err)
	} else if strings.Contains(e.out, "\x1b") || !strings.Contains(e.err, "salvor: cancelled") {
		t.Errorf("--watch into a pipe: got escape sequences = %t and standard error %q, want none and a cancellation", strings.Contains(e.out, "\x1b"), e.err)
	}
}

func modified(t *testing.T, path string) time.Time {
	t.Helper()
	info, err := os.Stat(path)
	check(t, err)
	return info.ModTime()
}

// TestExplain checks each page, the list of codes, and unknown codes.
func TestExplain(t *testing.T) {
	run := func(args ...string) (int, string) {
		var out, stderr bytes.Buffer
		sess := &session.Session{UI: &console.UI{In: strings.NewReader(""), Out: &out, Err: &stderr}, Version: "test"}
		return execute(t.Context(), sess, append([]string{"explain"}, args...)), out.String() + stderr.String()
	}
	for _, c := range rules.Codes() {
		for lang, want := range map[string]string{"en": "**What to do**", "zh": "**处理方法**"} {
			if code, text := run(string(c), "--lang", lang); code != 0 || !strings.HasPrefix(text, "## `"+string(c)+"` ") || !strings.Contains(text, want) {
				t.Fatalf("%s in %s: %d %s", c, lang, code, text)
			}
		}
	}
	if code, text := run(); code != 0 || strings.Count(text, "\n") != len(rules.Codes()) {
		t.Errorf("the list: %d %s", code, text)
	}
	if code, text := run("no-such-code"); code != 2 || !strings.Contains(text, "no-such-code") {
		t.Errorf("%d %s", code, text)
	}
	if code, text := run("etcd-nospce-alrm"); code != 2 || !strings.Contains(text, "did you mean etcd-nospace-alarm") {
		t.Errorf("misspelled code: %d %s", code, text)
	}
	if code, text := run("[Disk-Full]"); code != 0 || !strings.HasPrefix(text, "## `disk-full` ") {
		t.Errorf("code with brackets and capitals: %d %s", code, text)
	}
	if code, text := run("disk-full", "-o", "json"); code != 0 || document(t, text)["code"] != "disk-full" {
		t.Errorf("%d %s", code, text)
	}
}
