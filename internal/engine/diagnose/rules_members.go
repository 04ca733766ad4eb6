package diagnose

import (
	"fmt"
	"slices"
)

// The codes of members that do not serve.
const (
	MemberStuck    Code = "etcd-member-not-answering"
	MemberStopped  Code = "etcd-member-stopped"
	MemberIsolated Code = "etcd-member-isolated"
)

// memberRules are members that do not serve.
func memberRules() []rule {
	return []rule{
		{
			code: MemberStuck, severity: Critical, needs: []Need{NeedProcess, NeedLive},
			causes: append(noAnswerCauses(), SameIDOtherHistory),
			find:   findStuck, gives: []string{"pid", "why"},
			more: runAndHealth, rate: rateStuck,
			title: text{"Member runs but does not answer", "成员在运行，但无应答"},
			finding: text{
				"{subject}: its process runs (PID {pid}) but does not answer: {why}.",
				"{subject}：进程在运行（PID {pid}），但无应答：{why}。",
			},
			repair: text{
				"Read the end of its log: a panic, or a replay that is still going on? Restart it only while the others have the quorum.",
				"查看日志的最后几行：是 panic，还是仍在重放 WAL？只有其他成员能维持 quorum 时才重启它。",
			},
			wrong: text{
				"Deleting its data.",
				"删除它的数据。",
			},
		},
		{
			code: MemberStopped, severity: Critical, needs: []Need{NeedProcess},
			causes: noAnswerCauses(),
			find:   findStopped, gives: []string{"dir"},
			more:  lastRun("etcd"),
			title: text{"Member is stopped", "成员已停止"},
			finding: text{
				"{subject} is not running; its files in {dir} are intact.",
				"{subject} 没有运行；{dir} 中的文件完好。",
			},
			repair: text{
				"Start it, or let `salvor recover` do it.",
				"启动它，或执行 `salvor recover`。",
			},
			wrong: text{
				"Restoring or replacing a member whose files are intact.",
				"文件完好，却去恢复或替换该成员。",
			},
		},
		{
			code: MemberIsolated, severity: Critical, needs: []Need{NeedLive, NeedLinearizable},
			causes: apartCauses(),
			find:   findIsolated, gives: []string{"others"},
			more:  ownHealth,
			title: text{"Member does not reach the other members", "成员与其他成员连不通"},
			finding: text{
				"{subject} runs without a leader while {others} serve: packets between the peer ports are lost, perhaps in one direction only.",
				"{subject} 在运行，但没有 leader，而 {others} 正常服务：peer 端口之间丢包，可能只是单向。",
			},
			repair: text{
				"Check the way between the peer ports (2380) in both directions: firewall, routes, MTU, network policy. The member catches up by itself.",
				"双向检查 peer 端口（2380）之间的通路：防火墙、路由、MTU、网络策略。恢复连通后，该成员会自动追上。",
			},
			wrong: text{
				"Removing the member or wiping its data: that costs the spare. --force-new-cluster on its side: that makes a second cluster.",
				"移除该成员或清空其数据：会失去冗余；在它那一侧使用 --force-new-cluster：会产生第二个集群。",
			},
			messages: []string{"etcdserver: no leader", "is starting a new election at term", "lost TCP streaming connection with remote peer"},
		},
	}
}

// startCauses are what keeps an etcd from starting.
func startCauses() []Code {
	return []Code{DataDirUnmounted, WALMissing, WALDamaged, DBDamaged, DBTruncated, SnapDBMissing, DBBehindLog, WALBehindDB, LogOfOtherLife, OldMembers, DiskReverted, AlreadyBootstrapped,
		WipedRejoin, LogLostEntries, MemberNameUnknown, PortInUse, EtcdBadFlag, EtcdPermission, EtcdTLSFile, EtcdDowngrade, EtcdOldStore, EtcdTooManyLearners, TooManyOpenFiles, AddressNotHere, AddressOutdated,
		MemberRemoved, DirOfOtherMember, RestoredBeside, VersionSkipped}
}

// noAnswerCauses are what keeps an etcd from starting or from answering.
func noAnswerCauses() []Code {
	return slices.Concat([]Code{Defragmenting}, startCauses(), []Code{LeftDisabled, CertExpired, CertNotYetValid, CertWrongName, EtcdCADiffers, DiskFull, DiskReadOnly, DiskIOError, KubeletDown,
		RuntimeDown, ManifestBroken, ManifestMissing, ManifestDuplicate, ManifestFiles, ImageMissing, KubeletCertExpired})
}

// apartCauses are what keeps members that run from one another.
func apartCauses() []Code {
	return []Code{CertExpired, CertNotYetValid, CertWrongName, EtcdCADiffers, CertNotIssuedByCA, ClockSkew, PeerURLDrift}
}

func findStuck(v view) []sighting {
	var out []sighting
	for _, m := range v.with(StateStuck) {
		pid, why := m.facts.Process.Value.PID, m.facts.Live.Why
		if m.facts.Process.Value.Frozen {
			why += fmt.Sprintf("; a signal or a debugger has stopped it (state T), and `kill -CONT %d` lets it go on", pid)
		}
		out = append(out, sighting{m.cfg.Name, []any{pid, why}, []string{fmt.Sprintf("process %d runs; %s", pid, why)}})
	}
	return out
}

// rateStuck is less sure of a member whose machine has no time.
func rateStuck(v view, s sighting) (Confidence, []string) {
	for _, m := range v.members {
		if why := v.outOfTime(m); m.cfg.Name == s.subject && len(why) > 0 {
			return Likely, append([]string{"its machine is so busy that it may only have had no time to answer: look again before anything is restarted"}, why...)
		}
	}
	return Certain, nil
}

func findStopped(v view) []sighting {
	var out []sighting
	for _, m := range v.with(StateStopped) {
		out = append(out, sighting{m.cfg.Name, []any{m.cfg.DataDir},
			[]string{"no process holds " + m.cfg.DataDir, "its files are sound"}})
	}
	return out
}

// findIsolated finds members that answer and know no leader while others serve:
// they are cut off from their peers, not from us.
func findIsolated(v view) []sighting {
	var out []sighting
	if !v.alive {
		return nil
	}
	for _, m := range v.with(StateNoQuorum) {
		serve := names(v.with(StateServing))
		out = append(out, sighting{m.cfg.Name, []any{serve}, []string{
			fmt.Sprintf("%s answers at %s and knows no leader: %s", m.cfg.Name, m.facts.Live.Value.Endpoint, m.facts.Live.Value.Linearizable.Why), serve + " serve with a quorum"}})
	}
	return out
}
