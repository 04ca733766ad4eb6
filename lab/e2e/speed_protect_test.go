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
		s.run("salvor", "protect", "--host", s.controlPlanes()[0], "--target", "s3://plane/prod", "--yes")
	})
	s.logMeasurement("protect: %.1f s", took)
	return took
}

func (s *speedRun) measureProtect() {
	s.useLargeLab()
	protect, planes := s.protectWithBucket(), s.lab.ControlPlanes()
	var backup, p99, p99Etcdctl []float64
	for range runs() {
		var log string
		var err error
		p99 = append(p99, s.p99During(planes[0], func() {
			backup = append(backup, timed(func() { log, err = s.on(planes[0].Name, "set -e; "+backUpUnderTheUnit) }))
		}))
		sources := backupSource.FindAllStringSubmatch(log, -1)
		if err != nil || len(sources) == 0 {
			s.Fatalf("the backup names no source (error: %v):\n%s", err, log)
		}
		source := planes[slices.IndexFunc(planes, func(m machine.Machine) bool { return m.Name == sources[len(sources)-1][1] })]
		p99Etcdctl = append(p99Etcdctl, s.p99During(planes[0], func() { s.saveWithEtcdctl(source) }))
	}
	s.report.addRatio("`protect` with 2 GB", protect, 1.3, "a backup with its test restore", median(backup))
	s.report.addSection("etcd's p99 write latency in seconds: %.4f during the backups, and %.4f during etcdctl's.", p99, p99Etcdctl)
	s.report.addRatio("etcd's p99 write latency during a backup of 2 GB", median(p99), 1.25, "that during `etcdctl snapshot save`", median(p99Etcdctl))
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

// p99During returns the 99th percentile of the latency of up to 100 writes a second through a member.
func (b *bench) p99During(through machine.Machine, do func()) float64 {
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
	all := <-result
	slices.Sort(all)
	return all[len(all)*99/100]
}
