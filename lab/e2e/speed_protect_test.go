package e2e

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/lab/machine"
	"github.com/salvor-project/salvor/lab/proc"
	"github.com/salvor-project/salvor/lab/state"
	"github.com/salvor-project/salvor/test/etcds"
)

// backUpUnderTheUnit takes and test-restores one backup with the installed unit's limits, and prints the log.
const backUpUnderTheUnit = `systemctl stop salvor-agent
systemctl cat salvor-agent | sed -e '/^ExecStart=./s/$/ --once/' -e 's/^Type=.*/Type=oneshot/' -e '/^Restart=/d' >/run/systemd/system/backup-once.service
systemctl daemon-reload
systemctl start backup-once
systemctl start salvor-agent
journalctl --sync
journalctl -u backup-once -o cat`

var backupSource = regexp.MustCompile(`member \S+ on host ([\w-]+)`)

// protectWithBucket installs the agents with an S3 target, and returns how long that takes.
func (s *speedRun) protectWithBucket() float64 {
	s.Setenv("SALVOR_SSH_CONFIG", state.Site().SSHConfig())
	s.Setenv("AWS_ENDPOINT_URL", s.bucket())
	took := timed(func() {
		s.run("salvor", "protect", "--host", s.controlPlanes()[0], "--target", "s3://plane/prod?profile=salvor", "--yes")
	})
	s.logMeasurement("protect: %.1f s", took)
	return took
}

func (s *speedRun) measureProtect() {
	s.useLargeLab()
	protect, planes := s.protectWithBucket(), s.lab.ControlPlanes()
	var backup, p99, p99Worst, p99Etcdctl []float64
	for range runs() {
		var log string
		var err error
		during := s.latenciesDuring(planes[0], func() {
			backup = append(backup, timed(func() { log, err = s.on(planes[0].Name, "set -e; "+backUpUnderTheUnit) }))
		})
		sources := backupSource.FindAllStringSubmatch(log, -1)
		if err != nil || len(sources) == 0 {
			s.Fatalf("the backup names no source (error: %v):\n%s", err, log)
		}
		source := planes[slices.IndexFunc(planes, func(m machine.Machine) bool { return m.Name == sources[len(sources)-1][1] })]
		baseline := s.latenciesDuring(planes[0], func() { s.saveWithEtcdctl(source) })
		p99, p99Etcdctl = append(p99, p99Of(during)), append(p99Etcdctl, p99Of(baseline))
		p99Worst = append(p99Worst, worstP99(during, len(baseline)))
	}
	s.report.addRatio("`protect` with 2 GB", protect, 1.3, "a backup with its test restore", median(backup))
	s.report.addSection("etcd's p99 write latency in seconds: %.4f during the backups, %.4f in their worst parts, and %.4f during etcdctl's.", p99, p99Worst, p99Etcdctl)
	s.report.addRatio("etcd's p99 write latency in the worst part of a backup of 2 GB", median(p99Worst), 1.25, "that during `etcdctl snapshot save`", median(p99Etcdctl))
	s.run("salvor", "protect", "--remove", "--yes")
}

func stackedClient(m machine.Machine) cluster.TLS {
	pki := state.Site().Root(m) + "/etc/kubernetes/pki/etcd/"
	return cluster.TLS{CA: pki + "ca.crt", Cert: pki + "healthcheck-client.crt", Key: pki + "healthcheck-client.key"}
}

func (b *bench) saveWithEtcdctl(m machine.Machine) {
	files, out := stackedClient(m), filepath.Join(b.dir, "etcdctl.db")
	b.must(proc.Run(b.ctx, etcds.Program(b, etcds.V3_7, "etcdctl"), "--endpoints=https://"+m.Addr+":2379",
		"--cacert="+files.CA, "--cert="+files.Cert, "--key="+files.Key, "snapshot", "save", out))
	b.must(os.Remove(out))
}

// latenciesDuring returns the latencies of up to 100 writes a second through a member, in their order.
func (b *bench) latenciesDuring(through machine.Machine, do func()) []float64 {
	c, err := etcd.Dial(b.ctx, []string{"https://" + through.Addr + ":2379"}, stackedClient(through))
	b.must(err)
	defer c.Close()
	running, stop := context.WithCancel(b.ctx)
	defer stop()
	result := make(chan []float64, 1)
	go func() {
		var all []float64
		for tick := time.Tick(10 * time.Millisecond); running.Err() == nil; <-tick {
			all = append(all, timed(func() { _ = c.Put(b.ctx, "/benchmark/latency", "x") })) // a failed write counts with its duration
		}
		result <- all
	}()
	do()
	stop()
	return <-result
}

func p99Of(latencies []float64) float64 {
	return slices.Sorted(slices.Values(latencies))[len(latencies)*99/100]
}

// worstP99 returns the highest p99 of n consecutive writes. Over a whole backup, the quiet test restore
// would hide the time in which etcd sends the snapshot.
func worstP99(latencies []float64, n int) float64 {
	worst := p99Of(latencies)
	for i := 0; i+n <= len(latencies); i += 10 {
		worst = max(worst, p99Of(latencies[i:i+n]))
	}
	return worst
}
