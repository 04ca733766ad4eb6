package status

import (
	"cmp"
	"slices"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
)

// Answer is yes, no or unknown.
type Answer string

// The answers.
const (
	// Yes means that it was observed to be so.
	Yes Answer = "yes"
	// No means that it was observed not to be so.
	No Answer = "no"
	// NotKnown means that a host or target could not be inspected.
	NotKnown Answer = "unknown"
)

// or returns the logical disjunction of two answers.
func (a Answer) or(b Answer) Answer {
	if a == Yes || b == No {
		return a
	}
	return b
}

// state returns the state of a check that requires the answer yes, and has got another.
func (a Answer) state() State {
	if a == No {
		return Problem
	}
	return Unknown
}

// Survival says after which losses the cluster could be recovered. The check fails unless that is so
// for Wanted. With a proven backup, deleted or corrupted data dirs are always survived.
type Survival struct {
	Check
	// EtcdFileSystems is the loss of the file systems of all members' data dirs.
	EtcdFileSystems Answer `json:"etcdFileSystems"`
	// OneNode is the loss of any one control plane node. A serving member on another node counts as a copy.
	OneNode Answer `json:"oneNode"`
	// AllNodes is the loss of all control plane nodes. It needs both a backup and its key outside them.
	AllNodes Answer `json:"allNodes"`
	// Key says whether a key to the backup is outside the nodes. It is "no" if the configured key is lost.
	Key Answer `json:"key,omitempty"`
	// Wanted is vault.objectives.survives. It and Key are absent in the status that an older agent publishes.
	Wanted cluster.Disaster `json:"wanted,omitempty"`
}

// PartlyProtected reports whether the cluster is safe only because its configuration accepts less than
// surviving the loss of all nodes.
func (r *Report) PartlyProtected() bool {
	return r.Safe && r.Survival != nil && r.Survival.AllNodes != Yes
}

// ApplyDefaultSurvival corrects the report of an older agent, for which node-only backups were a remark.
// It reads stored data: such a report stays in the vault until `salvor protect` upgrades the agent.
func (r *Report) ApplyDefaultSurvival() {
	if s := r.Survival; s != nil && s.Wanted == "" && s.AllNodes != Yes {
		s.State = s.AllNodes.state()
		r.conclude()
	}
}

// checkSurvival judges the copies and the key of the newest proven backup. It returns nil if there is none.
func checkSurvival(cfg cluster.Config, members []diagnose.MemberState, b Backup, key backup.KeyState, places []placement) *Survival {
	if len(b.Copies) == 0 {
		return nil
	}
	s := &Survival{EtcdFileSystems: No, OneNode: No, AllNodes: No, Wanted: cmp.Or(cfg.Vault.Objectives.Survives, cluster.AllNodes)}
	machines := servingMachines(cfg, members)
	for _, p := range places {
		hasCopy := Yes
		if slices.Contains(b.Down, p.target) {
			hasCopy = NotKnown
		} else if !slices.Contains(b.Copies, p.target) {
			continue
		}
		s.add(p, hasCopy)
		if hasCopy == Yes {
			machines[p.machine] = true
		} else {
			s.OneNode = NotKnown
		}
	}
	if cfg.Vault.OnlyReads() { // it may lack targets
		s.add(placement{withEtcd: NotKnown}, NotKnown)
	}
	s.OneNode = s.OneNode.or(s.AllNodes)
	if len(machines) > 1 {
		s.OneNode = Yes
	}
	s.Check = s.summarize(b)
	if cfg.Vault.OnlyReads() && s.AllNodes != Yes {
		s.Next = nextProtect
	}
	if s.addKey(key); s.Key != Yes && s.OneNode == Yes && len(cfg.ControlPlanes().Hosts) < 2 {
		s.OneNode = s.Key // no other node has an agent's key
	}
	if s.Key == No { // even the smallest loss needs it
		s.State = Problem
	} else if wanted := s.answerFor(s.Wanted); wanted != Yes {
		s.State = wanted.state()
	}
	if !s.State.Passed() {
		s.Facts = nil
	}
	return s
}

// addKey corrects what the copies of the backup promise.
func (s *Survival) addKey(key backup.KeyState) {
	const next = "salvor vault key check --identity KEY"
	switch key {
	case backup.KeyOutside:
		s.Key, s.Facts = Yes, append(s.Facts, "recovery key")
	case backup.KeyLost:
		s.Key, s.AllNodes = No, No
		s.Text, s.Next = i18n.Textf("the recovery key is missing or wrong, and no copy was tested"), next
	default:
		if s.Key = NotKnown; s.AllNodes == Yes {
			s.AllNodes = NotKnown
			s.Check = remark(i18n.Textf("unknown: test the recovery key outside the control plane"), next)
		}
	}
}

func (s *Survival) answerFor(d cluster.Disaster) Answer {
	switch d {
	case cluster.DamagedData:
		return Yes
	case cluster.EtcdFileSystems:
		return s.EtcdFileSystems
	case cluster.OneNode:
		return s.OneNode
	}
	return s.AllNodes
}

func (s *Survival) add(p placement, hasCopy Answer) {
	switch p.withEtcd {
	case No:
		s.EtcdFileSystems = s.EtcdFileSystems.or(hasCopy)
	case NotKnown:
		s.EtcdFileSystems = s.EtcdFileSystems.or(NotKnown)
	}
	if p.machine == "" {
		s.AllNodes = s.AllNodes.or(hasCopy)
	} else if p.mayBeShare {
		s.AllNodes = s.AllNodes.or(NotKnown)
	}
}

func servingMachines(cfg cluster.Config, members []diagnose.MemberState) map[string]bool {
	machines := map[string]bool{}
	for _, state := range members {
		if m, ok := cfg.Member(state.Name); ok && state.State == cluster.StateServing {
			machines[machineOf(cfg, m.Host)] = true
		}
	}
	return machines
}

// summarize names the greatest loss that is survived, and the one that is not.
func (s *Survival) summarize(b Backup) Check {
	const next = nextProtect + " --target 's3://BUCKET/PREFIX?profile=NAME'"
	switch {
	case s.AllNodes == Yes:
		return Passed(ofCopies(b), i18n.Textf("the loss of all control plane nodes"))
	case s.AllNodes == NotKnown:
		return remark(i18n.Textf("unknown whether a backup is outside the control plane nodes"), nextVault)
	case s.OneNode == Yes:
		return remark(i18n.Textf("the loss of one control plane node, but NOT of all"), next)
	case s.EtcdFileSystems == Yes:
		return remark(i18n.Textf("the loss of etcd's file system, but NOT of the node"), next)
	case s.EtcdFileSystems == NotKnown:
		return remark(i18n.Textf("damaged etcd data, but NOT the loss of the node"), next)
	}
	return remark(i18n.Textf("damaged etcd data, but NOT the loss of its disk or the node"), next)
}
