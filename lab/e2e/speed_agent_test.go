package e2e

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/salvor-project/salvor/lab/state"
)

// agentUsageCommand prints the status of the agent's main process, and the CPU time of its
// cgroup, which includes child processes. With cgroup v1, cpu.stat is below "unified".
const agentUsageCommand = `set -e
cat /proc/$(systemctl show --value -p MainPID salvor-agent)/status
cd /sys/fs/cgroup/unified || cd /sys/fs/cgroup
cat ./$(systemctl show --value -p ControlGroup salvor-agent)/cpu.stat`

// agentUsage is one sample of an agent. Memory is in MB.
type agentUsage struct {
	at                   time.Time
	pid, cpuSeconds      float64
	rss, anonymous, peak float64
}

func (s *speedRun) measureAgent() {
	s.useLab()
	s.awaitControlPlane()
	s.Setenv("SALVOR_SSH_CONFIG", state.Site().SSHConfig())
	s.Setenv("AWS_ENDPOINT_URL", s.bucket())
	hosts := s.controlPlanes()
	s.wantOutput("is protected", "protect", "--host", hosts[0], "--target", "s3://plane/prod?profile=salvor", "--yes")
	before := map[string]agentUsage{}
	for _, host := range hosts {
		before[host] = s.sampleAgent(host)
	}
	var rss, anonymous, peak, cpu float64
	for range 24 { // two rounds of the watch
		time.Sleep(5 * time.Second)
		for _, host := range hosts {
			now := s.sampleAgent(host)
			rss, anonymous = max(rss, now.rss), max(anonymous, now.anonymous)
		}
	}
	for _, host := range hosts {
		was, now := before[host], s.sampleAgent(host)
		if now.pid != was.pid {
			s.Fatalf("the agent on %s restarted during the measurement", host)
		}
		percent := 100 * (now.cpuSeconds - was.cpuSeconds) / now.at.Sub(was.at).Seconds()
		s.logMeasurement("%s: RSS %.0f MB, anonymous %.0f MB, peak %.0f MB, CPU %.1f%%", host, now.rss, now.anonymous, now.peak, percent)
		rss, anonymous, peak, cpu = max(rss, now.rss), max(anonymous, now.anonymous), max(peak, now.peak), max(cpu, percent)
	}
	const work = "The busiest agent, with log and watch"
	s.report.add(work+": highest RSS between backups", "under 100 MB", "",
		fmt.Sprintf("%.0f MB (anonymous %.0f MB, peak since its start %.0f MB)", rss, anonymous, peak), rss < 100)
	s.report.add(work+": CPU between backups", "under 3% of a core", "", fmt.Sprintf("%.1f%%", cpu), cpu < 3)
	s.run("salvor", "protect", "--remove", "--yes")
}

func (b *bench) sampleAgent(host string) agentUsage {
	out, err := b.on(host, agentUsageCommand)
	b.must(err)
	words := strings.Fields(out)
	value := func(name string) float64 {
		n, err := strconv.ParseFloat(words[slices.Index(words, name)+1], 64)
		if err != nil {
			b.Fatalf("no value for %s in:\n%s", name, out)
		}
		return n
	}
	const mbPerKiB = 1024 / 1e6
	return agentUsage{at: time.Now(), pid: value("Pid:"), cpuSeconds: value("usage_usec") / 1e6,
		rss: value("VmRSS:") * mbPerKiB, anonymous: value("RssAnon:") * mbPerKiB, peak: value("VmHWM:") * mbPerKiB}
}
