package e2e

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/salvor-project/salvor/test/child"
	"github.com/salvor-project/salvor/test/etcds"
	"github.com/salvor-project/salvor/test/wait"
)

// releasedRoot is the directory that released/keep.sh works in. It is fixed because plans contain
// absolute paths, and a plan's ID is a digest of its content.
const releasedRoot = "/tmp/salvor-released"

// eachReleased runs a test on the archive of each released version. The documents, cases
// and vaults of a release must keep working forever. released/keep.sh adds a version.
func eachReleased(t *testing.T, test func(t *testing.T, archive string)) {
	t.Helper()
	list, err := filepath.Glob("released/*.tar.gz")
	must(t, err)
	if len(list) == 0 {
		t.Fatal("no released version is kept")
	}
	for _, archive := range list {
		t.Run(strings.TrimSuffix(filepath.Base(archive), ".tar.gz"), func(t *testing.T) {
			unpackReleased(t, archive)
			test(t, archive)
		})
	}
}

// unpackReleased extracts the archive of a released version. A lock admits one test at a time.
func unpackReleased(t *testing.T, archive string) {
	t.Helper()
	lock, err := os.Open(filepath.Dir(releasedRoot)) // a lock file would belong to the first user who ran the tests
	must(t, err)
	t.Cleanup(func() { must(t, lock.Close()) })
	must(t, syscall.Flock(int(lock.Fd()), syscall.LOCK_EX))
	stopReleased() // members may be left over from a killed test run
	if err := os.RemoveAll(releasedRoot); err != nil {
		t.Fatalf("%v: a killed test run of another user has left this directory; remove it as root", err)
	}
	t.Cleanup(func() {
		stopReleased()
		must(t, os.RemoveAll(releasedRoot))
	})
	must(t, os.MkdirAll(filepath.Join(releasedRoot, "bin"), 0o700))
	compressed, err := os.ReadFile(archive)
	must(t, err)
	tar := exec.Command("tar", "-C", releasedRoot, "-xf", "-")
	tar.Stdin, err = gzip.NewReader(bytes.NewReader(compressed)) // gzip(1) is slow on the zeros of preallocated WALs
	must(t, err)
	if out, err := tar.CombinedOutput(); err != nil {
		t.Fatalf("unpack %s: %v\n%s", archive, err, out)
	}
	must(t, os.Symlink(etcds.Path(t, etcds.V3_7), filepath.Join(releasedRoot, "bin", "etcd")))
}

// stopReleased kills the members that a test has started, and waits until their
// files are free.
func stopReleased() {
	pattern := []string{"-u", strconv.Itoa(os.Geteuid()), "-f", "--", "--data-dir=" + releasedRoot + "/"}
	_ = exec.Command("pkill", append([]string{"-9"}, pattern...)...).Run()
	for range wait.Attempts() {
		if exec.Command("pgrep", pattern...).Run() != nil {
			return
		}
	}
}

// onReleased runs a salvor command on the extracted archive.
func onReleased(t *testing.T, args ...string) result {
	t.Helper()
	cmd, out, errs := child.Command(t, program,
		append(args, "--config", filepath.Join(releasedRoot, "salvor.yaml"), "--cases", filepath.Join(releasedRoot, "cases"))...)
	cmd.Env = append(os.Environ(), "HOME="+releasedRoot)
	_ = cmd.Run()
	return result{cmd.ProcessState.ExitCode(), out.String(), errs.String()}
}

// releasedCases returns the finished case and the interrupted one.
func releasedCases(t *testing.T) (finished, interrupted string) {
	t.Helper()
	list, err := os.ReadDir(filepath.Join(releasedRoot, "cases"))
	must(t, err)
	if len(list) != 2 {
		t.Fatalf("%d cases are kept, want 2", len(list))
	}
	return list[0].Name(), list[1].Name()
}

// TestIntegrationReleasedDocuments checks that the same commands on the same data still print every released
// JSON field, with the same type.
func TestIntegrationReleasedDocuments(t *testing.T) {
	eachReleased(t, func(t *testing.T, archive string) {
		pages, err := filepath.Glob(filepath.Join(releasedRoot, "json", "*.json"))
		must(t, err)
		for _, page := range pages {
			args, err := os.ReadFile(strings.TrimSuffix(page, ".json") + ".args")
			must(t, err)
			old, err := os.ReadFile(page)
			must(t, err)
			command := strings.Fields(strings.Replace(string(args), "--from", "--case", 1)) // the flag's name in the first archives
			is := onReleased(t, append(command, "-o", "json")...)
			was, now := fieldsOf(t, old), fieldsOf(t, []byte(is.out))
			for path, kind := range was {
				if now[path] != kind {
					t.Errorf("salvor %s: field %s was a %s, is %q", strings.Join(command, " "), path, kind, now[path])
				}
			}
			if len(was) < 3 {
				t.Errorf("%s: only %d fields were found: the search is broken", page, len(was))
			}
		}
	})
}

// fieldsOf returns the type of every field in a document, keyed by path. All elements of a list
// share one path.
func fieldsOf(t *testing.T, doc []byte) map[string]string {
	t.Helper()
	var v any
	if err := json.Unmarshal(doc, &v); err != nil {
		t.Fatalf("%v: %.300s", err, doc)
	}
	out := map[string]string{}
	var walk func(path string, v any)
	walk = func(path string, v any) {
		switch v := v.(type) {
		case map[string]any:
			for k, x := range v {
				walk(path+"."+k, x)
			}
		case []any:
			for _, x := range v {
				walk(path+"[]", x)
			}
		case nil:
		default:
			out[path] = fmt.Sprintf("%T", v)
		}
	}
	walk("", v)
	return out
}

// An interrupted run of a released version is resumed and cleaned up. Data that another case moved
// aside is kept.
func TestIntegrationReleasedCaseResumes(t *testing.T) {
	eachReleased(t, func(t *testing.T, _ string) {
		finished, interrupted := releasedCases(t)
		onReleased(t, "resume", interrupted).want(t, 0, "Recovered and verified")
		onReleased(t, "verify").want(t, 0)
		onReleased(t, "cleanup", interrupted, "--accept-loss", "unknown").want(t, 0)
		for id, want := range map[string]bool{finished: true, interrupted: false} {
			if _, err := os.Stat(filepath.Join(releasedRoot, "m1/etcd.salvor-"+id)); (err == nil) != want {
				t.Errorf("what case %s has set aside is there: %v, want %v", id, err == nil, want)
			}
		}
		stopReleased()
		onReleased(t, "snapshot", "ls", filepath.Join(releasedRoot, "m1/etcd")).
			want(t, 0, "/registry/configmaps/default/c1", "/registry/configmaps/default/c20", "/registry/configmaps/default/after")
	})
}

// An interrupted run of a released version is rolled back.
func TestIntegrationReleasedCaseRollsBack(t *testing.T) {
	eachReleased(t, func(t *testing.T, _ string) {
		_, interrupted := releasedCases(t)
		was := tree(t, filepath.Join(releasedRoot, "m1/etcd.salvor-"+interrupted, "member/snap"))
		onReleased(t, "rollback", interrupted, "--accept-loss", "unknown")
		db := filepath.Join(releasedRoot, "m1/etcd")
		if _, err := os.Stat(db); err != nil || len(was) < 2 {
			t.Fatalf("the old data dir did not return: %v", err)
		}
		for _, n := range []string{"m2", "m3"} {
			if _, err := os.Stat(filepath.Join(releasedRoot, n, "etcd/member/snap/db")); err == nil {
				t.Errorf("%s keeps a data dir that it did not have before", n)
			}
		}
	})
}

// A vault written by a released version can be read completely.
func TestIntegrationReleasedVault(t *testing.T) {
	eachReleased(t, func(t *testing.T, _ string) {
		identity := []string{"--identity", filepath.Join(releasedRoot, "identity.txt")}
		onReleased(t, append(identity, "vault", "check")...).want(t, 0)
		onReleased(t, append(identity, "vault", "prove")...).want(t, 0, "PROVEN", "20 keys")
		snap, bundle := filepath.Join(releasedRoot, "got.db"), filepath.Join(releasedRoot, "got")
		onReleased(t, append(identity, "vault", "get", "--snapshot", snap, "--bundle", bundle)...).want(t, 0)
		onReleased(t, "snapshot", "ls", snap).want(t, 0, "/registry/configmaps/default/c20")
		if files, err := os.ReadDir(bundle); err != nil || len(files) == 0 {
			t.Errorf("the bundle is empty: %v", err)
		}
	})
}
