package observe

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/cri"
)

// scanTail is how many bytes from the end of a log are scanned.
const scanTail = 1 << 20

// sampleLength is the maximum length of the sample line of a sign.
const sampleLength = 300

// logs scans the end of every relevant log: the journals of the members and services, and the log
// files of the static pods, including their previous runs.
func (m localHost) logs(ctx context.Context, k cluster.Known[cluster.KubernetesFacts]) []cluster.LogFacts {
	var out []cluster.LogFacts
	for _, c := range m.cfg.Members {
		if c.Host == m.host && c.Run.Systemd != "" && m.isLive() {
			out = append(out, journal(ctx, "etcd", c.Name, c.Run.Systemd))
		}
	}
	if k.OK && k.Value.Present {
		if m.isLive() {
			_, unit := m.runtimeSocket()
			out = append(out, journal(ctx, "kubelet", "", "kubelet"), journal(ctx, "containerd", "", unit))
		}
		out = append(out, m.podLogs()...)
	}
	return out
}

// memberLog scans the log of a member that runs as a plain process.
func memberLog(m cluster.Member) cluster.LogFacts {
	f := cluster.LogFacts{Component: "etcd", Member: m.Name, Source: m.Run.Process.Log}
	b, err := tailBytes(f.Source, scanTail)
	if err != nil {
		f.Signs = cluster.Unknown[[]cluster.LogMatch]("%v", err)
		return f
	}
	scan(&f, b)
	return f
}

// timedOutLog returns the facts for a log that could not be read in time.
func timedOutLog(component, member, source string) cluster.LogFacts {
	return cluster.LogFacts{Component: component, Member: member, Source: source, Signs: timedOut[[]cluster.LogMatch]()}
}

func tailBytes(path string, n int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if info, err := f.Stat(); err == nil && info.Size() > n {
		if _, err := f.Seek(-n, io.SeekEnd); err != nil {
			return nil, err
		}
	}
	return io.ReadAll(io.LimitReader(f, n))
}

// journal scans the end of a unit's journal.
func journal(ctx context.Context, component, member, unit string) cluster.LogFacts {
	f := cluster.LogFacts{Component: component, Member: member, Source: "journal:" + unit}
	b, err := journalctl(ctx, "--unit="+unit)
	if err != nil {
		f.Signs = cluster.Unknown[[]cluster.LogMatch]("%v", err)
		return f
	}
	scan(&f, b)
	return f
}

// journalTail limits how many bytes of a journal are kept, because its lines can be long.
const journalTail = 4 << 20

// journalctl returns the last lines of the journal regardless of their age, because an incident may
// be investigated hours later. It runs no shell. An empty journal is an error, since it proves nothing.
func journalctl(ctx context.Context, args ...string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, 4*time.Second)
	defer cancel()
	all := append([]string{"--no-pager", "--quiet", "--output=short-iso", "--lines=4000"}, args...)
	cmd := exec.CommandContext(ctx, "journalctl", all...)
	var errs bytes.Buffer
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		if said := strings.TrimSpace(errs.String()); said != "" {
			return nil, i18n.Errorf("journalctl: %s", said)
		}
		return nil, i18n.Errorf("journalctl: %w", err)
	}
	if len(bytes.TrimSpace(out)) == 0 {
		return nil, i18n.Errorf("journalctl: no entries for %s", strings.Join(args, " "))
	}
	return out[max(0, len(out)-journalTail):], nil
}

// kernelLines selects kernel messages from all boots. --dmesg would return only the current boot.
const kernelLines = "_TRANSPORT=kernel"

// kernel scans the kernel messages in the journal, or else in a log file.
func (m localHost) kernel(ctx context.Context) cluster.Known[[]cluster.LogMatch] {
	f := cluster.LogFacts{Component: "kernel"}
	if m.isLive() {
		b, err := journalctl(ctx, kernelLines)
		if err == nil {
			scan(&f, b)
			return f.Signs
		}
	}
	var last error
	for _, path := range []string{"/var/log/kern.log", "/var/log/messages"} {
		b, err := tailBytes(m.underRoot(path), scanTail)
		if err == nil {
			scan(&f, b)
			return f.Signs
		}
		last = err
	}
	return cluster.Unknown[[]cluster.LogMatch]("no kernel messages in the journal or in a log file: %v", last)
}

// podLogs reads the last two logs of every static pod's container
// (k8s.io/kubernetes pkg/kubelet/kuberuntime: /var/log/pods/NAMESPACE_NAME_UID/CONTAINER/N.log).
func (m localHost) podLogs() []cluster.LogFacts {
	pods, err := os.ReadDir(m.underRoot(podLogDir))
	if err != nil {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return []cluster.LogFacts{{Component: "other", Source: podLogDir, Signs: cluster.Unknown[[]cluster.LogMatch]("%v", err)}}
	}
	var out []cluster.LogFacts
	for _, p := range pods {
		parts := strings.SplitN(p.Name(), "_", 3)
		if len(parts) != 3 || parts[0] != "kube-system" {
			continue
		}
		containers, err := os.ReadDir(filepath.Join(m.underRoot(podLogDir), p.Name()))
		if err != nil {
			continue
		}
		for _, c := range containers {
			if component, ok := componentOf(c.Name()); ok {
				out = append(out, m.containerLogs(component, filepath.Join(podLogDir, p.Name(), c.Name()))...)
			}
		}
	}
	return out
}

func componentOf(container string) (string, bool) {
	switch container {
	case "etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler":
		return container, true
	case "haproxy", "keepalived", "kube-vip", "nginx", "nginx-proxy":
		return "load-balancer", true
	}
	return "", false
}

func (m localHost) containerLogs(component, dir string) []cluster.LogFacts {
	entries, err := os.ReadDir(m.underRoot(dir))
	if err != nil {
		return []cluster.LogFacts{{Component: component, Source: dir, Signs: cluster.Unknown[[]cluster.LogMatch]("%v", err)}}
	}
	type log struct {
		path string
		at   time.Time
	}
	var all []log
	for _, e := range entries {
		if info, err := os.Stat(filepath.Join(m.underRoot(dir), e.Name())); err == nil && strings.HasSuffix(e.Name(), ".log") {
			all = append(all, log{filepath.Join(dir, e.Name()), info.ModTime()})
		}
	}
	sort.Slice(all, func(i, j int) bool { return all[i].at.After(all[j].at) })
	var out []cluster.LogFacts
	for i, l := range all[:min(2, len(all))] {
		f := cluster.LogFacts{Component: component, Source: l.path, Previous: i > 0}
		for _, c := range m.cfg.Members {
			if component == "etcd" && c.Host == m.host {
				f.Member = c.Name
			}
		}
		b, err := tailBytes(m.underRoot(l.path), scanTail)
		if err != nil {
			f.Signs = cluster.Unknown[[]cluster.LogMatch]("%v", err)
		} else {
			scan(&f, cri.NormalizeLog(b))
		}
		out = append(out, f)
	}
	return out
}

// isStartLine reports whether line is one that a component logs at startup. Everything before the
// last such line belongs to an earlier run.
func isStartLine(line string) bool {
	for _, s := range []string{"starting etcd\"", "\"msg\":\"Running: \"", "etcd Version:", "Starting kubelet.", "starting containerd", "Started kubelet", "Started kubelet.service"} {
		if strings.Contains(line, s) {
			return true
		}
	}
	return false
}

// crashWithin is how long after its start an etcd in a crash loop may still be running.
const crashWithin = 15 * time.Second

// lastRun returns the lines of a component's last run. If etcd has only just been restarted
// after a fatal error, it returns the run before too, since the error may not have recurred yet.
func lastRun(component string, lines []string, now time.Time) []string {
	if component != "etcd" && component != "kubelet" && component != "containerd" {
		return lines
	}
	const serves = "ready to serve client requests"
	last, crashed := 0, -1
	for i, l := range lines {
		if isStartLine(l) {
			// A run has several first lines, so the fatal one decides where the crashed run began.
			if slices.ContainsFunc(lines[last:i], fatal) {
				crashed = last
			} else if timeOf(l).Sub(timeOf(lines[last])) > crashWithin {
				crashed = -1
			}
			last = i
		}
	}
	undecided := !slices.ContainsFunc(lines[last:], func(l string) bool { return fatal(l) || strings.Contains(l, serves) })
	if component == "etcd" && crashed >= 0 && undecided && now.Sub(timeOf(lines[last])) < crashWithin {
		return lines[crashed:]
	}
	return lines[last:]
}

// scan counts the known causes in the last run of a log, and stores them in f.
func scan(f *cluster.LogFacts, b []byte) {
	lines := lastRun(f.Component, strings.Split(strings.ToValidUTF8(string(b), "?"), "\n"), time.Now())
	counts := map[cluster.Cause]*cluster.LogMatch{}
	times := map[cluster.Cause][]time.Time{}
	var order []cluster.Cause
	table, last := patterns(), ""
	for _, l := range lines {
		if l == "" {
			continue
		}
		at := timeOf(l)
		if f.Oldest.IsZero() {
			f.Oldest = at
		}
		if at.After(f.Newest) {
			f.Newest = at
		}
		if at.IsZero() {
			at = f.Newest // a line without a timestamp, as in a panic, is as old as the lines before it
		}
		if fatal(l) {
			last = l
		}
		for _, p := range signsOf(table, f.Component, l) {
			s := counts[p]
			if s == nil {
				s = &cluster.LogMatch{Cause: p}
				counts[p] = s
				order = append(order, p)
			}
			s.Count++
			times[p] = append(times[p], at)
			s.Sample, s.Names, s.Last = l, cluster.NamesInLogLine(p, l), at
		}
	}
	signs := []cluster.LogMatch{}
	for _, c := range order {
		s := counts[c]
		s.Sample = sample(s.Sample)
		for _, at := range times[c] {
			if s.Last.Sub(at) > cluster.RecentWindow {
				s.Earlier++
			}
		}
		signs = append(signs, *s)
	}
	f.Signs = cluster.Is(signs)
	if last != "" {
		f.Fatal = sample(last)
	}
}

func fatal(line string) bool {
	for _, s := range []string{`"level":"fatal"`, `"level":"panic"`, "\npanic: ", "fatal error: ", "SIGBUS", "level=fatal"} {
		if strings.Contains(line, s) {
			return true
		}
	}
	return strings.HasPrefix(line, "panic: ") || strings.Contains(line, " F | ") || strings.Contains(line, " C | ")
}

func sample(line string) string {
	line = string(Redact([]byte(strings.TrimSpace(line))))
	if len(line) > sampleLength {
		line = strings.ToValidUTF8(line[:sampleLength], "") + "…"
	}
	return line
}

// timestampPattern matches the timestamps at the start of CRI, zap and journal lines.
var timestampPattern = regexp.MustCompile(`\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(?:[.,]\d+)?(?:Z|[+-]\d\d:?\d\d)?`)

// timeOf returns the first timestamp in a line, or the zero time if there is none.
func timeOf(line string) time.Time {
	text := timestampPattern.FindString(line[:min(len(line), 120)])
	if text == "" {
		return time.Time{}
	}
	text = strings.Replace(strings.Replace(text, " ", "T", 1), ",", ".", 1)
	for _, form := range []string{time.RFC3339Nano, "2006-01-02T15:04:05.999999999-0700", "2006-01-02T15:04:05.999999999"} {
		if t, err := time.Parse(form, text); err == nil {
			return t.UTC()
		}
	}
	return time.Time{}
}
