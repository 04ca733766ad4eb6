package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/salvor-project/salvor/internal/cli/command"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/demo"
	"github.com/salvor-project/salvor/test/child"
	salvorbinary "github.com/salvor-project/salvor/test/command"
	"github.com/salvor-project/salvor/test/etcds"
	"github.com/salvor-project/salvor/test/integration"
	"github.com/salvor-project/salvor/test/measure"
)

// reading is a row of BenchmarkReading. salvor is a command line or the path of a console page, and plain is a
// shell command that does the nearest job without Salvor. $OUT is a new path for each of them, and $WRITTEN
// is the one that salvor got.
type reading struct{ name, salvor, plain string }

const (
	plainStatus  = "etcdutl snapshot status snap.db"
	plainRestore = "etcdutl snapshot restore snap.db --data-dir $OUT"
	plainFetch   = "age -d -i key.txt disk1/backups/$ID/etcd.snapshot.zst.age | zstd -dq -o $OUT"
	plainList    = "find disk1/backups disk2/backups -name '*.json' -exec cat {} +"
)

func readingsOfHealthyCluster() []reading {
	return []reading{
		{"snapshot status", "snapshot status snap.db", plainStatus},
		{"snapshot inspect", "snapshot inspect snap.db --content", plainStatus},
		{"snapshot check", "snapshot check snap.db", plainStatus},
		{"snapshot check zst", "snapshot check snap.db.zst", "zstd -dq snap.db.zst -o $OUT && etcdutl snapshot status $OUT"},
		{"snapshot ls", "snapshot ls snap.db", plainStatus},
		{"snapshot ls live", "snapshot ls live", "etcdctl get --prefix ''"},
		{"snapshot get", "snapshot get snap.db namespaces/default", plainStatus},
		{"snapshot get live", "snapshot get live namespaces/default", "etcdctl get /registry/namespaces/default"},
		{"snapshot diff", "snapshot diff old.db snap.db", "etcdutl snapshot status old.db && " + plainStatus},
		{"snapshot restore", "snapshot restore snap.db --data-dir $OUT", plainRestore},
		{"backup export", "backup export snap.db --recipient $RECIPIENT --to $OUT", "cp -r $WRITTEN $OUT"},
		{"backup browse", "backup browse snap.db -- true", ""},
		{"backup timeline", "backup timeline", ""},
		{"workloads volumes", "workloads volumes", ""},
		{"undelete", "undelete", ""},
		{"vault ls", "vault ls", plainList},
		{"vault status", "vault status", plainList},
		{"vault prune", "vault prune --dry-run", plainList},
		{"vault key check", "vault key check", ""},
		{"vault check", "vault check $ID", "sha256sum disk[12]/backups/$ID/*"},
		{"vault get", "vault get --snapshot $OUT", plainFetch},
		{"vault prove", "vault prove", plainFetch + " && etcdutl snapshot restore $OUT --data-dir $OUT.etcd"},
		{"status", "status", ""},
		{"diagnose", "diagnose", ""},
		{"cluster verify", "cluster verify", ""},
		{"cluster changes", "cluster changes", ""},
		{"cluster audit", "cluster audit", ""},
		{"cluster runbook", "cluster runbook", ""},
		{"cluster certs", "cluster certs list", ""},
		{"case evidence", "case evidence --cases $OUT", ""},
		{"page cluster", "/cluster", ""},
		{"page points", "/points", ""},
		{"page points picked", "/points?backup=$ID", ""},
		{"page deleted", "/deleted", ""},
		{"page deleted backup", "/deleted?backup=$ID", ""},
		{"page deleted object", "/deleted/object?kind=Namespace&name=" + demo.TeamNamespace, ""},
		{"page changes", "/changes", ""},
		{"page readiness", "/readiness", ""},
		{"backup", "backup --prove=false", "etcdctl snapshot save $OUT && zstd -c $OUT | age -r $RECIPIENT -o $OUT.age"},
	}
}

// BenchmarkReading runs the commands that read data and the console's pages with the real binary, on
// a usual input and on one of ten times its size.
func BenchmarkReading(b *testing.B) {
	path := []string{filepath.Dir(etcds.Program(b, etcds.V3_7, "etcdctl")), filepath.Dir(etcds.Program(b, etcds.V3_7, "etcdutl")), os.Getenv("PATH")}
	for _, program := range []string{"age", "zstd", "xz"} {
		integration.Installed(b, program)
	}
	binary := salvorbinary.Salvor(b)
	for _, objects := range []int{demo.DefaultObjects, 10 * demo.DefaultObjects} {
		b.Run(fmt.Sprint(objects), func(b *testing.B) {
			r := newReadingFixture(b, objects, "SALVOR="+binary, "PATH="+strings.Join(path, ":"))
			r.time(b, readingsOfHealthyCluster()...)
			r.kill(0)
			r.lose(allMembers...)
			r.time(b, reading{"snapshot salvage", "snapshot salvage lost/m1 --to $OUT", "cp -r lost/m1 $OUT"},
				reading{"case plan", "case plan --cases $OUT", ""},
				reading{"recover", "recover --source snap.db --accept-loss unknown", ""})
			r.lose(allMembers...)
			r.time(b, reading{"recover xz", "recover --source snap.db.xz --accept-loss unknown", "xz -dc snap.db.xz >$OUT"})
			newest := r.newestCase()
			// The copies are older, because the console shows only the newest cases.
			r.run(b, fmt.Sprintf("for i in $(seq %d); do cp -r %s cases/20200101-000000-demo-$i; done", objects/500-2, newest.Dir))
			r.time(b, reading{"case list", "case list", "cat cases/*/*.json*"}, reading{"case report", "case report " + newest.Name(), ""},
				reading{"page cases", "/cases", ""}, reading{"page case", "/cases/" + newest.Name(), ""})
		})
	}
}

// readingFixture is a cluster with a vault and snapshot files, and the environment of the rows' commands.
type readingFixture struct {
	*shippingFixture
	// backup is the ID of the newest backup.
	backup string
	env    []string
}

// newReadingFixture fills a cluster. For 5,000 objects, it adds 200 backups, which is what the default retention
// keeps of a month, and a shipped log that rewrites every pod and deletes a namespace.
func newReadingFixture(b *testing.B, objects int, env ...string) readingFixture {
	s := newShippingFixture(newVaultFixtureIn(b, b.TempDir(), newTemplate(b, objects, objects)))
	s.faults.LogRound = 0
	s.run(0)
	s.waitIdle()
	var backups []string
	s.eventually(func() error {
		if backups, _ = filepath.Glob(s.path("disk2", "backups", "*", "receipts.*")); len(backups) == 0 {
			return os.ErrNotExist
		}
		return nil
	})
	id := filepath.Base(filepath.Dir(backups[0]))
	pods, err := s.client.Get(b.Context(), "/registry/pods/", clientv3.WithPrefix())
	check(b, err)
	inParallel(b, len(pods.Kvs), func(i int) error {
		_, err := s.client.Put(b.Context(), string(pods.Kvs[i].Key), string(pods.Kvs[i].Value))
		return err
	})
	_, err = s.cluster.DeleteTeamNamespace(b.Context())
	check(b, err)
	s.waitCurrent()
	add := s.olderCopies(id, true)
	for i := range objects/25 - 1 {
		add(i)
	}
	cfg := s.cluster.Config()
	r := readingFixture{s, id, append(env, "HOME="+s.dir, "SALVOR_CASES="+s.path("cases"), "ID="+id, "RECIPIENT="+s.recipient,
		"ETCDCTL_ENDPOINTS="+cfg.Members[0].ClientURLs[0], "ETCDCTL_CACERT="+cfg.Client.CA, "ETCDCTL_CERT="+cfg.Client.Cert, "ETCDCTL_KEY="+cfg.Client.Key)}
	r.run(b, "etcdctl snapshot save snap.db && zstd -q snap.db && xz -0 -T0 -k snap.db && $SALVOR vault get $ID --snapshot old.db")
	snapshot, err := os.Stat(s.path("snap.db"))
	check(b, err)
	b.Logf("the snapshot has %d MB, and the load average is %s", snapshot.Size()/1e6, measure.Load())
	return r
}

func (r readingFixture) time(b *testing.B, rows ...reading) {
	for _, row := range rows {
		b.Run(row.name, func(b *testing.B) {
			var salvor, plain measure.Cost
			for b.Loop() {
				written := filepath.Join(b.TempDir(), "out")
				if strings.HasPrefix(row.salvor, "/") {
					salvor = salvor.Add(r.load(b, row.salvor))
				} else {
					salvor = salvor.Add(r.run(b, "exec $SALVOR "+row.salvor, "OUT="+written))
				}
				if row.plain != "" {
					plain = plain.Add(r.run(b, row.plain, "OUT="+written+"-plain", "WRITTEN="+written))
				}
			}
			b.ReportMetric(0, "ns/op")
			for unit, d := range map[string]time.Duration{"s": salvor.Took, "s-cpu": salvor.CPU, "tool-s": plain.Took, "tool-s-cpu": plain.CPU} {
				if d > 0 {
					b.ReportMetric(d.Seconds()/float64(b.N), unit)
				}
			}
		})
	}
}

func (r readingFixture) shell(line string, env ...string) *exec.Cmd {
	c := exec.Command("sh", "-c", line)
	c.Dir, c.Env = r.dir, append(env, r.env...)
	return c
}

// run runs a shell command, which may report findings but must not fail.
func (r readingFixture) run(b *testing.B, line string, env ...string) measure.Cost {
	var out strings.Builder
	c := r.shell(line, env...)
	c.Stdout, c.Stderr = &out, &out
	syscall.Sync() // or it would wait for what the command before it wrote
	cost, err := measure.Run(c)
	if code := c.ProcessState.ExitCode(); err != nil && code != exit.Findings && code != exit.Unseen {
		b.Fatalf("%s: %v\n%.2000s", line, err, &out)
	}
	return cost
}

// load returns the time until a new console has loaded all of a page. The CPU time includes the console's start.
func (r readingFixture) load(b *testing.B, path string) measure.Cost {
	c := r.shell("exec $SALVOR console -o json")
	out, err := c.StdoutPipe()
	check(b, err)
	check(b, child.Start(b, c))
	var links command.ConsoleLinks
	check(b, json.NewDecoder(out).Decode(&links))
	jar, err := cookiejar.New(nil)
	check(b, err)
	client := http.Client{Jar: jar, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	signIn, err := http.NewRequest(http.MethodPost, links.ReadOnly, nil)
	check(b, err)
	signIn.Header.Set("Sec-Fetch-Site", "same-origin")
	response, err := client.Do(signIn)
	check(b, err)
	home, err := response.Location()
	check(b, errors.Join(err, response.Body.Close()))
	client.CheckRedirect = nil
	url, begin := home.String()+"c/demo"+strings.ReplaceAll(path, "$ID", r.backup), time.Now()
	for ; ; time.Sleep(50 * time.Millisecond) { // the console allows 20 requests a second
		response, err := client.Get(url)
		check(b, err)
		html, err := io.ReadAll(response.Body)
		check(b, errors.Join(err, response.Body.Close()))
		if url = response.Request.URL.String(); response.StatusCode != http.StatusOK {
			b.Fatalf("%s: got %s, want 200", path, response.Status)
		}
		// The page is updated at this interval once nothing is expected.
		if strings.Contains(string(html), `data-refresh="3000"`) && !strings.Contains(string(html), "Loading…") {
			break
		}
	}
	took := time.Since(begin)
	check(b, c.Process.Signal(os.Interrupt))
	_ = c.Wait() // it reports the interrupt
	return measure.Cost{Took: took, CPU: c.ProcessState.UserTime() + c.ProcessState.SystemTime()}
}
