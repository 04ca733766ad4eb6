package report

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

// prevention lists what makes the same incident less likely, or less costly.
func (t builder) prevention() (out []string) {
	o, p := t.o, t.c.Plan
	if p != nil && p.Undoes == "" {
		switch traits := p.Task.Traits(); {
		case !traits.Prevention.IsZero():
			return []string{o.text(traits.Prevention)}
		case traits.ReplacesCertificates:
			return []string{o.preventExpiry()}
		}
	}
	if !t.isIncident() {
		return nil
	}
	first := t.incident.first()
	cause, ok := first.rootCause()
	if ok {
		out = append(out, o.preventCause(cause.Code))
	}
	warnings := slices.DeleteFunc(first.diagnosis.Alarms(), func(f rules.Finding) bool {
		return f.Severity != rules.Warning || f.Code == cause.Code || isHazard(f)
	})
	for _, same := range byCode(warnings) {
		out = append(out, o.sayf("Resolve this warning if it persists: %s. See `salvor explain %s`.", o.findingTitle(same), same[0].Code))
	}
	if first.diagnosis.Level.Data == diagnose.D2 && t.hasLostData() && !t.dataAttempt().usesShippedLog() {
		out = append(out, o.sayf("To lose less data next time, check with `salvor status` that etcd's log is shipped to the vault. `salvor protect` sets that up."))
	}
	if ok {
		out = append(out, o.sayf("Check how well the cluster is prepared with `salvor cluster audit`, and rehearse a restore with `salvor backup drill`."))
	}
	return out
}

// usesShippedLog reports whether the plan's data is a backup with the shipped log replayed on it.
func (t builder) usesShippedLog() bool {
	if t.c.Plan == nil {
		return false
	}
	source := cluster.ParseSource(t.c.Plan.Source.Name())
	return source.Kind == cluster.SourceVault && strings.Contains(source.Name, "@")
}

func (o Options) preventExpiry() string {
	return o.sayf("Schedule the next certificate renewal. `salvor cluster certs` lists the expiry dates.")
}

func (o Options) preventCause(code rules.Code) string {
	if isExpiry(code) {
		return o.preventExpiry()
	}
	switch code {
	case rules.DataDirLost, rules.AllMembersLost, rules.WALMissing, rules.SnapDBMissing, rules.NodeReset:
		return o.sayf("Find out what removed the files (`journalctl`, `last`), and make sure that no single disk, script or person can remove them on several hosts.")
	case rules.DBDamaged, rules.DBTruncated, rules.WALDamaged, rules.DiskIOError, rules.DiskReadOnly:
		return o.sayf("Check the disks for errors (`journalctl -k`), and that their write caches survive a power cut.")
	case rules.NoSpaceAlarm, rules.QuotaFullOfData:
		return o.sayf("Alert when `etcd_mvcc_db_total_size_in_bytes` approaches `etcd_server_quota_backend_bytes`.")
	case rules.DiskFull, rules.NodeDiskFull:
		return o.sayf("Alert on low disk space, and give etcd a file system of its own.")
	case rules.ClockSkew, rules.HardwareClock:
		return o.sayf("Enable time synchronization on every host: `timedatectl set-ntp true`.")
	}
	return o.sayf("Find out what led to the root cause, and add an alert for it. See `salvor explain %s`.", code)
}
