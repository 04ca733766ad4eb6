package logscan

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

var logStart = time.Date(2027, 1, 4, 1, 0, 0, 0, time.UTC)

// journalOf returns a journal with one message every ten seconds.
func journalOf(messages ...string) []byte {
	var log []byte
	for i, m := range messages {
		log = fmt.Appendf(log, "%s cp-1 kubelet[7]: E0104 01:00:00.000000       7 file.go:1] %s\n", logStart.Add(time.Duration(i)*10*time.Second).Format("2006-01-02T15:04:05-0700"), m)
	}
	return log
}

func TestPodErrors(t *testing.T) {
	failed := func(pod, why string) string {
		return fmt.Sprintf(`"Error syncing pod, skipping" err=%q pod="kube-system/%s-cp-1" podUID="0123456789abcdef0123456789abcdef"`, why, pod)
	}
	const noRunc = `failed to "CreatePodSandbox": exec: "runc": executable file not found in $PATH`
	log := journalOf(failed("etcd", "too old"), failed("etcd", noRunc), failed("kube-scheduler", "another pod"), failed("etcd", noRunc),
		`"Error syncing pod, skipping" err="a job" pod="kube-system/etcd-backup-1" podUID="01234567-89ab-cdef-0123-456789abcdef"`,
		failed("etcd", `failed to "StartContainer" for "etcd" with CrashLoopBackOff`))
	got := PodErrors(log, "etcd", logStart.Add(time.Second))
	if got.Count != 2 || got.Last.Sub(got.First) != 20*time.Second || !slices.Equal(NotExecuted(got.Message), []string{"runc"}) {
		t.Errorf("got %+v, want the two errors about runc", got)
	}
}

func TestExitsCountsOnlyTheSameError(t *testing.T) {
	exit := func(why string) string { return fmt.Sprintf(`"command failed" err=%q`, why) }
	got := Exits(journalOf(exit("no such file"), exit("bad value at 0x1"), `"something else"`, exit("bad value at 0x2")), logStart)
	if got.Count != 2 || got.Message != "bad value at 0x2" {
		t.Errorf("got %+v, want the last error twice", got)
	}
}

func TestErrorsOfAnotherCommandExpire(t *testing.T) {
	const started = `{"level":"info","ts":"2027-01-04T01:00:00Z","msg":"Running: ","args":["/old/etcd","--name=a"]}` + "\n"
	const downgrade = started + `{"level":"fatal","ts":"2027-01-04T01:00:01Z","msg":"cluster cannot be downgraded"}` + "\n"
	const badFlag = started + "flag provided but not defined: -enable-v2\n"
	for _, c := range []struct {
		log, command string
		cleared      bool
	}{
		{badFlag, "/new/etcd --name=a --enable-v2=true", false},
		{badFlag, "/old/etcd --name=a", true},
		{badFlag, "sh start.sh", false},
		{downgrade, "/old/etcd --name=a --initial-cluster-state=new", false},
		{downgrade, "/new/etcd --name=a", true},
	} {
		f := cluster.LogFacts{Component: "etcd"}
		Scan(&f, []byte(c.log))
		Expire(&f, []byte(c.log), strings.Fields(c.command))
		if signs := f.Signs.Value; len(signs) != 1 || signs[0].Cleared != c.cleared {
			t.Errorf("%s: got %+v, want cleared = %t", c.command, signs, c.cleared)
		}
	}
}

func TestOnlyErrorsInTheFilesAreAboutData(t *testing.T) {
	for line, want := range map[string]bool{
		`{"level":"fatal","msg":"failed to open WAL","error":"wal: file not found"}`:                          true,
		`{"level":"fatal","msg":"failed to open WAL","error":"open /mnt/wal: no such file or directory"}`:     false,
		`{"level":"fatal","caller":"wal/wal.go:1","msg":"--snapshot-count is too low","stacktrace":"a.snap"}`: false,
	} {
		if got := isAboutData(line); got != want {
			t.Errorf("%s: got %t, want %t", line, got, want)
		}
	}
}
