package rules

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
	"github.com/salvor-project/salvor/internal/host/logscan"
)

// Finding codes for a start that hangs, or fails for a reason that no other rule knows.
const (
	DBLocked    Code = "etcd-db-locked"
	StartFailed Code = "etcd-start-failed"
)

// failedStartRules detects members for which another start would fail like the last one.
func failedStartRules() []rule {
	return []rule{
		{
			code: DBLocked, severity: Critical, needs: []Need{NeedProcess},
			find: findLockedFiles, params: []string{"pid", "program", "file"},
			title:      "Another process has locked etcd's files",
			finding:    "{subject}: process {pid} ({program}) holds the lock on {file}, so etcd cannot open it.",
			repair:     "Check what that process is doing, and let it finish or stop it. An etcd that waits for the lock then continues by itself.",
			wrong:      "Restarting etcd, or deleting the locked file.",
			messages:   []string{"db file is flocked by another process, or taking too long", "fileutil: file already locked"},
			references: []string{"etcd-io/etcd#14061"},
		},
		{
			code: StartFailed, severity: Critical, needs: []Need{NeedProcess, NeedLogs},
			causes: noResponseCauses(),
			find:   findFailedStarts, params: []string{"line"},
			extraEvidence: lastExitEvidence("etcd"), transient: true,
			title:   "etcd has just failed to start",
			finding: "{subject} has just failed to start, with this error: {line}.",
			repair:  "If the error is about its WAL, snapshots or db, rebuild the data dir with the command that the diagnosis prints. Otherwise fix what the error names. `salvor recover` starts the member once its files or its unit have changed, or two minutes after the failure.",
			wrong:   "Deleting its data dir, in which no damage was found.",
		},
	}
}

func findLockedFiles(v view.Cluster) (out []occurrence) {
	for _, m := range v.Members {
		if m.Facts.Live.OK {
			continue // it has got the lock since
		}
		for _, l := range m.Facts.Process.Value.LockedBy {
			out = append(out, occurrenceOf(m.Config.Name, []any{l.PID, l.Program, l.File}, i18n.Textf("/proc/%d/fdinfo lists a lock on %s", l.PID, l.File)))
		}
	}
	return mergeBySubject(out)
}

// findFailedStarts skips servers with embedded members, which also exit while the others are down.
func findFailedStarts(v view.Cluster) (out []occurrence) {
	for _, m := range v.InState(cluster.StateStopped) {
		e, source := lastError(v, m)
		justFailed := e.Fatal && !e.AfterServing && m.Now.Sub(e.At) < repeatInterval
		if justFailed && !setupChangedSince(m, e.At) && !m.Config.Embedded() {
			out = append(out, occurrenceOf(m.Config.Name, []any{logscan.Message(e.Line)}, view.Prefixed(source, i18n.Verbatim(e.Line))).rated(Likely))
		}
	}
	return out
}

// lastError returns the unexplained error in a member's newest log, and that log's name.
func lastError(v view.Cluster, m view.Member) (e cluster.LogError, source string) {
	h, _ := v.Facts.Host(m.Config.Host)
	var newest cluster.LogFacts
	for _, l := range h.Node.Logs {
		if l.Member == m.Config.Name && l.Signs.OK && !l.Newest.Before(newest.Newest) {
			newest = l
		}
	}
	return newest.LastError, newest.Source
}

// QuoteLastError returns a sentence with a member's last unexplained error, or nothing. A stopped member
// is quoted only if it crashed, because etcd also logs errors during an orderly stop.
func QuoteLastError(v view.Cluster, m view.Member) []i18n.Text {
	e, _ := lastError(v, m)
	relevant := e.Fatal || m.Running()
	if e.Line == "" || !relevant {
		return nil
	}
	return []i18n.Text{i18n.Textf("The last error of %s was: %s.", m.Config.Name, logscan.Message(e.Line))}
}

// RejectsData reports whether a finding means that etcd exits on the content of a data dir in which Salvor
// has found no damage. A data dir that is built from that one does not have the same defect.
func RejectsData(v view.Cluster, f Finding) bool {
	e, _ := lastError(v, v.Member(f.Subject))
	return f.Code == EtcdOldStore || f.Code == StartFailed && len(f.CausedBy) == 0 && e.InData
}
