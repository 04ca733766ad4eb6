package cli

import (
	"bytes"
	"compress/zlib"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/workflow/objects/objectstest"
	"github.com/salvor-project/salvor/test/apiserver"
	"github.com/salvor-project/salvor/test/integration"
)

// The value of the ConfigMap default/price, and what one flipped bit makes of it.
const rightPrice, wrongPrice = "PRICE-100", "PRICE-900"

// sourceForm is a way to keep a backup. Its script turns the snapshot "snap.db", its zlib form "snap.zlib" or
// the data dir "etcd" into "source".
type sourceForm struct {
	name, script string
	// via is how a file is passed, if not by its name: "-" or "fifo".
	via string
	// damage spoils "source". If it is empty, a bit of the snapshot is flipped before the script runs.
	damage string
	// losesData means that the damage leaves nothing to read.
	losesData bool
	// lacksWAL makes check and inspect report that.
	lacksWAL bool
}

// flipFromEnd returns a script that inverts a byte of "source".
func flipFromEnd(offset int) string {
	return fmt.Sprintf(`at=$(($(wc -c <source) - %d)); byte=$(od -An -tu1 -j$at -N1 source)
		printf "\\$(printf %%o $((255 - byte)))" | dd of=source bs=1 seek=$at conv=notrunc 2>/dev/null`, offset)
}

func sourceForms() []sourceForm {
	const savedOverDB = "head -c -32 snap.db >source/member/snap/db; head -c 32 /dev/zero >>source/member/snap/db"
	return []sourceForm{
		{name: "plain", script: "cp snap.db source"},
		{name: "cut checksum", script: "cp snap.db source", damage: "truncate -s -5 source"},
		{name: "gzip", script: "gzip -c snap.db >source"},
		{name: "gzip's checksum", script: "gzip -c snap.db >source", damage: flipFromEnd(6)},
		{name: "zstd", script: "zstd -qc snap.db >source"},
		{name: "zstd's checksum", script: "zstd -qc snap.db >source", damage: flipFromEnd(2), losesData: true},
		{name: "cut gzip", script: "gzip -c snap.db >source", damage: "truncate -s 30 source", losesData: true},
		{name: "xz", script: "xz -0c snap.db >source"},
		{name: "cut xz", script: "xz -0c snap.db >source", damage: "truncate -s -3 source"},
		{name: "bzip2", script: "bzip2 -c snap.db >source"},
		{name: "zlib", script: "cp snap.zlib source"},
		{name: "tar", script: "mkdir -p a/b; cp snap.db a/b/x; echo x >a/ca.crt; tar --format=v7 -cf source a"},
		{name: "k0s", script: "mkdir pki; echo x >pki/ca.crt; cp snap.db etcd-snapshot.db; tar -czf source pki etcd-snapshot.db"},
		{name: "k3s", script: "zip -q s.zip snap.db; mv s.zip source"},
		{name: "RKE1", script: "mkdir -p backup etc; cp snap.db backup/x; echo {} >etc/x.rkestate; zip -qr s.zip backup etc; mv s.zip source"},
		{name: "zip in tar", script: "zip -q s.zip snap.db; tar -cJf source s.zip"},
		{name: "OpenShift", script: "mkdir source; cp snap.db source/snapshot_2027-01-03_114700.db; echo x >x; tar -czf source/static_kuberesources_2027-01-03_114700.tar.gz x"},
		{name: "kOps", script: "d=source/main/2027-01-03T11:47:00Z-000001; mkdir -p $d; gzip -c snap.db >$d/etcd.backup.gz; echo {} >$d/_etcd_backup.meta"},
		{name: "gardener", script: "mkdir -p source/v2; cp snap.zlib source/v2/Full-00000000-00000002-1798976820.zlib; echo [] | gzip >source/v2/Incr-00000001-00000002-1798976800.gz"},
		{name: "standard input", script: "cp snap.db source", via: "-"},
		{name: "zip on standard input", script: "zip -q s.zip snap.db; mv s.zip source", via: "-"},
		{name: "named pipe", script: "gzip -c snap.db >source", via: "fifo"},
		{name: "data dir", script: "cp -r etcd source", damage: savedOverDB},
		{name: "data dir without WAL", script: "cp -r etcd source; rm -r source/member/wal", damage: savedOverDB, lacksWAL: true},
		{name: "data dir in tar", script: "mkdir -p var/lib; cp -r etcd var/lib; tar -czf source var", damage: flipFromEnd(6)},
		{name: "member in zstd", script: "tar -C etcd/member -cf - . | zstd -q >source", damage: "echo more | zstd -q | head -c 9 >>source"},
	}
}

// sourceReader is a command that reads a source. In its line, OUT is a path that does not exist.
type sourceReader struct {
	line string
	// shows is in the output for a sound source.
	shows          string
	judges, writes bool
}

func sourceReaders(snapshot, kubeconfig string) []sourceReader {
	return []sourceReader{
		{line: "snapshot check SOURCE --level L2", shows: "L2  passed", judges: true},
		{line: "snapshot inspect SOURCE --content", shows: "/registry/configmaps/shop/", judges: true},
		{line: "snapshot status SOURCE -w fields", shows: `"Revision"`},
		{line: "snapshot ls SOURCE configmaps/", shows: "default/price"},
		{line: "snapshot get SOURCE configmaps/default/price --raw", shows: rightPrice},
		{line: "snapshot diff SOURCE " + snapshot, shows: "unchanged"},
		{line: "backup browse SOURCE -- echo served", shows: "served"},
		{line: "workloads volumes SOURCE -o json", shows: "Volumes"},
		{line: "backup export SOURCE --to OUT -n default", shows: "1 object written", writes: true},
		{line: "snapshot salvage SOURCE --to OUT", shows: "\nproven", writes: true},
		{line: "snapshot restore SOURCE --data-dir OUT", shows: "added member", writes: true},
		{line: "undelete cm/price -n default --source SOURCE --dry-run -o json --kubeconfig " + kubeconfig, shows: "price", writes: true},
	}
}

// pricedWorld has the ConfigMap default/price.
func pricedWorld(t *testing.T) *objectstest.World {
	w := objectstest.New(t)
	w.Put(&corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "price"}, Data: map[string]string{"price": rightPrice}})
	return w
}

func readBytes(t *testing.T, path string) []byte {
	t.Helper()
	b, err := os.ReadFile(path)
	check(t, err)
	return b
}

func withWrongPrice(snapshot []byte) []byte {
	return bytes.ReplaceAll(snapshot, []byte(rightPrice), []byte(wrongPrice))
}

func shellIn(t *testing.T, dir, script string) {
	t.Helper()
	c := exec.CommandContext(t.Context(), "sh", "-ec", script)
	c.Dir = dir
	if out, err := c.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
}

// build returns the path of the source.
func (f sourceForm) build(t *testing.T, snapshot []byte, dataDir string, damaged bool) string {
	if damaged && f.damage == "" {
		snapshot = withWrongPrice(snapshot)
	}
	var deflated bytes.Buffer
	z := zlib.NewWriter(&deflated) // gardener uses this package
	_, err := z.Write(snapshot)
	check(t, err)
	check(t, z.Close())
	dir := t.TempDir()
	check(t, os.WriteFile(dir+"/snap.db", snapshot, 0o600))
	check(t, os.WriteFile(dir+"/snap.zlib", deflated.Bytes(), 0o600))
	check(t, os.CopyFS(dir+"/etcd", os.DirFS(dataDir)))
	if shellIn(t, dir, f.script); damaged {
		shellIn(t, dir, f.damage)
	}
	return dir + "/source"
}

// run runs a command on the source, and reports whether it has created OUT.
func (f sourceForm) run(t *testing.T, line, source string) (r commandResult, wrote bool) {
	dir, stdin := t.TempDir(), []byte{}
	switch f.via {
	case "-":
		source, stdin = "-", readBytes(t, source)
	case "fifo":
		content := readBytes(t, source)
		source = dir + "/fifo"
		check(t, syscall.Mkfifo(source, 0o600))
		go func() { _ = os.WriteFile(source, content, 0o600) }()
	}
	args := strings.Fields(strings.NewReplacer("SOURCE", source, "OUT", dir+"/out").Replace(line))
	var out, errOut strings.Builder
	ui := &console.UI{In: bytes.NewReader(stdin), Out: &out, Err: &errOut}
	code := execute(t.Context(), &session.Session{UI: ui, Version: version}, append([]string{"--cases", dir + "/cases"}, args...))
	_, err := os.Stat(dir + "/out")
	return commandResult{code, out.String(), errOut.String()}, err == nil
}

// TestIntegrationEveryCommandReadsEveryForm runs each command that needs no cluster of its own against each
// form. A sound source must be read, and a damaged one must be reported and never written unasked.
func TestIntegrationEveryCommandReadsEveryForm(t *testing.T) {
	for _, program := range []string{"zstd", "xz", "bzip2", "zip"} {
		integration.Installed(t, program)
	}
	w, server := pricedWorld(t), apiserver.Start(t)
	path, dataDir := w.Snapshot(), w.DataDir()
	shellIn(t, dataDir, "rm -f member/wal/*.tmp; truncate -s 128K member/wal/*.wal") // the rest is preallocated
	snapshot, scratch := readBytes(t, path), filepath.Join(t.TempDir(), "tmp")
	check(t, os.Mkdir(scratch, 0o700))
	t.Setenv("TMPDIR", scratch)
	for _, form := range sourceForms() {
		sound, damaged := form.build(t, snapshot, dataDir, false), form.build(t, snapshot, dataDir, true)
		for _, reader := range sourceReaders(path, server.Kubeconfig) {
			reader.checkSound(t, form, sound)
			reader.checkDamaged(t, form, damaged)
		}
		if left, _ := filepath.Glob(scratch + "/salvor-*"); len(left) > 0 {
			t.Fatalf("%s: left behind %v", form.name, left)
		}
	}
}

func (c sourceReader) checkSound(t *testing.T, form sourceForm, source string) {
	want := exit.OK
	if c.judges && form.lacksWAL {
		want = exit.Findings
	}
	r, _ := form.run(t, c.line, source)
	text := r.out + r.err
	if r.code != want || !strings.Contains(r.out, c.shows) || strings.Contains(text, "damaged") || strings.Contains(text, "salvor-snapshot-") {
		t.Errorf("%s, %s: exit code %d, want %d and %q:\n%s", form.name, c.line, r.code, want, c.shows, text)
	}
}

func (c sourceReader) checkDamaged(t *testing.T, form sourceForm, source string) {
	r, wrote := form.run(t, c.line, source)
	text := r.out + r.err
	var ok bool
	switch {
	case c.judges:
		ok = r.code == exit.Findings && strings.Contains(r.out, "db-damaged") && !strings.Contains(r.out, "none found") && !strings.Contains(r.out, ": intact")
	case form.losesData:
		ok = r.code == exit.Error && !wrote && strings.Contains(r.err, "is damaged")
	case c.writes:
		ok = r.code == exit.Error && !wrote && (strings.Contains(r.err, "--skip-hash-check") || strings.Contains(r.err, "sha256"))
	default:
		ok = (r.code == exit.OK || r.code == exit.Findings) && strings.Contains(r.err, "any value from it may be wrong")
	}
	if !ok || strings.Contains(text, "salvor-snapshot-") {
		t.Errorf("damaged %s, %s: exit code %d, wrote %t:\n%s", form.name, c.line, r.code, wrote, text)
	}
	if !c.writes || form.losesData {
		return
	}
	if r, _ = form.run(t, c.line+" --skip-hash-check", source); r.code != exit.OK || !strings.Contains(strings.ToLower(r.out), "unproven") {
		t.Errorf("damaged %s, %s --skip-hash-check: exit code %d, want an unproven result:\n%s%s", form.name, c.line, r.code, r.out, r.err)
	}
}
