package protect

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/timelimit"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/repair/agentsetup"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/s3"
	"github.com/salvor-project/salvor/internal/workflow"
)

// ParseTarget parses a target that agents are to use. Its name is empty unless the text has one.
func ParseTarget(text string) (cluster.VaultTarget, error) {
	t, err := backup.ParseTarget(text, 0)
	location, named := strings.CutPrefix(text, t.Name+"=")
	if !named {
		t.Name = ""
	}
	switch {
	case err != nil:
		return t, err
	case t.Dir != "" && (!path.IsAbs(location) || strings.ContainsFunc(location, unicode.IsControl)):
		return t, i18n.Errorf("invalid target %q: expected s3://BUCKET/PREFIX, sftp://HOST/PATH, or an absolute path on the control plane nodes", text)
	case hostfiles.Covered(t.Dir, []string{"/tmp", "/var/tmp", "/run", "/dev", "/proc", "/sys", "/etc", "/usr", "/boot"}):
		return t, i18n.Errorf("target %s is a temporary or system directory: use one such as /mnt/backup", t.Dir)
	}
	for _, f := range t.Storage().Files {
		*f.Path = absolute(*f.Path)
	}
	return t, nil
}

// Location says where a target is, without its options.
func Location(t cluster.VaultTarget) string {
	if len(t.Hosts) == 1 {
		return t.Hosts[0] + ":" + t.Dir
	}
	if !t.IsOnServer() {
		return t.Dir + t.Removable // only one is set
	}
	location, _, _ := strings.Cut(t.Argument(), "?")
	return location
}

func sameTarget(a, b cluster.VaultTarget) bool {
	return Location(a) == Location(b) && a.Storage().Server == b.Storage().Server
}

func findTarget(all []cluster.VaultTarget, t cluster.VaultTarget) (cluster.VaultTarget, bool) {
	for _, other := range all {
		if sameTarget(other, t) {
			return other, true
		}
	}
	return t, false
}

// setTargets removes and adds the requested targets, and checks the directories among all targets.
func (s *Setup) setTargets(ctx context.Context, r Request) (err error) {
	s.isNewVault = s.Config.Vault == nil
	s.Config.Vault = cmp.Or(s.Config.Vault, &cluster.Vault{})
	v := s.Config.Vault
	old := v.Targets
	if v.Targets, err = withoutTargets(old, r.RemoveTargets); err != nil {
		return err
	}
	var named []cluster.VaultTarget
	for _, text := range r.Targets {
		targets, err := s.expandTarget(ctx, text, old, r.AccessKey)
		if err != nil {
			return err
		}
		s.addTargets(targets, old)
		named = append(named, targets...)
	}
	if len(v.Targets) == 0 && len(r.RemoveTargets) > 0 {
		return workflow.Usage(i18n.Errorf("--remove-target would leave no place for the backups: add another with --target, or remove the agents with --remove"))
	}
	if s.isNewVault || reflect.DeepEqual(v.Objectives, objectivesFor(old)) { // the operator has not set any
		v.Objectives = objectivesFor(v.Targets)
	}
	return s.checkDirectories(ctx, named)
}

// withoutTargets returns a copy of all without those that have one of the given names, locations or directories.
func withoutTargets(all []cluster.VaultTarget, remove []string) ([]cluster.VaultTarget, error) {
	kept := slices.Clone(all)
	for _, text := range remove {
		location, _, _ := strings.Cut(text, "?")
		location = strings.TrimSuffix(location, "/")
		matches := func(t cluster.VaultTarget) bool {
			isItsDir := t.Dir != "" && (t.Dir == location || t.Dir == path.Join(location, ownSubdirectory))
			return t.Name == text || strings.TrimSuffix(Location(t), "/") == location || isItsDir
		}
		if !slices.ContainsFunc(all, matches) {
			var known []string
			for _, t := range all {
				known = append(known, Location(t))
			}
			return nil, workflow.Usage(i18n.Errorf("--remove-target: there is no target %s; the targets are: %s", location, strings.Join(known, ", ")))
		}
		kept = slices.DeleteFunc(kept, matches)
	}
	return kept, nil
}

// addTargets adds or updates the targets of one argument. New ones get names that none of old has.
func (s *Setup) addTargets(targets, old []cluster.VaultTarget) {
	v := s.Config.Vault
	// The hosts may share a directory differently than before.
	v.Targets = slices.DeleteFunc(v.Targets, func(t cluster.VaultTarget) bool {
		_, stays := findTarget(targets, t)
		onAgents := slices.ContainsFunc(s.agents, func(a plan.Agent) bool { return isOn(t, a.Host.Name) })
		return t.Dir != "" && t.Dir == targets[0].Dir && onAgents && !stays
	})
	for _, t := range targets {
		if i := slices.IndexFunc(v.Targets, func(other cluster.VaultTarget) bool { return sameTarget(other, t) }); i >= 0 {
			t.Name = cmp.Or(t.Name, v.Targets[i].Name)
			v.Targets[i] = t
			continue
		}
		t.Name = cmp.Or(t.Name, newName(t, slices.Concat(old, v.Targets)))
		v.Targets, s.addsTarget = append(v.Targets, t), true
	}
}

// expandTarget returns the targets for one argument. Those among old keep their other settings.
func (s *Setup) expandTarget(ctx context.Context, text string, old []cluster.VaultTarget, key s3.Key) ([]cluster.VaultTarget, error) {
	given, err := ParseTarget(text)
	if err != nil {
		return nil, err
	}
	if given.Dir != "" {
		storage, err := s.inspectStorage(ctx, given.Dir)
		if err != nil {
			return nil, err
		}
		all := s.directoryTargets(given, storage, old)
		for _, t := range all {
			_ = s.probe(ctx, t, old) // the directory need not exist yet
		}
		return all, nil
	}
	keepS3Endpoint(given, text, old)
	previous, known := findTarget(old, given)
	t := previous.WithStorageOf(given)
	if needsProbe := completeS3(&t, previous, known); !needsProbe {
		return []cluster.VaultTarget{t}, nil
	}
	if NeedsAccessKey(t) {
		return []cluster.VaultTarget{t}, s.probeWithKey(ctx, t, old, key)
	}
	return []cluster.VaultTarget{t}, s.probe(ctx, t, old)
}

// probe lists a target from this machine, as a recovery will. Unless the target is among old, it
// records who has written backups there.
func (s *Setup) probe(ctx context.Context, t cluster.VaultTarget, old []cluster.VaultTarget) error {
	t.Name = cmp.Or(t.Name, newName(t, nil))
	v, err := backup.OpenVault(cluster.Config{Hosts: s.fleet.Config.Hosts, Vault: &cluster.Vault{Targets: []cluster.VaultTarget{t}}}, backup.Options{})
	if err != nil {
		return err
	}
	defer v.Close()
	ctx, cancel := timelimit.WithTimeout(ctx, 15*time.Second)
	defer cancel()
	if _, err := v.Targets[0].List(ctx, "vault-keys/"); err != nil {
		return i18n.Errorf("cannot use %s: %w", Location(t), err)
	}
	if _, known := findTarget(old, t); !known {
		for _, key := range v.Keys(ctx) {
			s.foundSigners = appendNew(s.foundSigners, catalog.FormatPublic(key))
		}
	}
	return nil
}

// inspectStorage describes a directory on the host of each agent.
func (s *Setup) inspectStorage(ctx context.Context, dir string) ([]agentsetup.Storage, error) {
	all := make([]agentsetup.Storage, len(s.agents))
	return all, onEach(s.fleet, s.agents, func(i int, h *rpc.Host) (err error) {
		all[i], err = h.MeasureStorage(ctx, s.fleet.Config, dir)
		return err
	})
}

func isShared(storage []agentsetup.Storage) bool {
	return !slices.ContainsFunc(storage, func(d agentsetup.Storage) bool { return d.Share == "" || d.Share != storage[0].Share })
}

// ownSubdirectory holds the backups in a directory that has other files too.
const ownSubdirectory = "salvor"

// directoryTargets returns one target for each separate storage that the hosts have at a directory: one
// for a share that all of them mount, or one for each local disk.
func (s *Setup) directoryTargets(given cluster.VaultTarget, storage []agentsetup.Storage, old []cluster.VaultTarget) (all []cluster.VaultTarget) {
	// Agents can write to each other's directories, which therefore must hold nothing but backups.
	if slices.ContainsFunc(storage, func(d agentsetup.Storage) bool { return d.OtherFiles }) {
		given.Dir = path.Join(given.Dir, ownSubdirectory)
	}
	if s.Config.Managed != nil { // the directory is on this machine
		t, _ := findTarget(old, given)
		return []cluster.VaultTarget{t}
	}
	index := map[string]int{}
	for i, a := range s.agents {
		id := cmp.Or(storage[i].Share, a.Host.Name)
		if _, seen := index[id]; !seen {
			index[id], all = len(all), append(all, given)
		}
		all[index[id]].Hosts = append(all[index[id]].Hosts, a.Host.Name)
	}
	for i, t := range all {
		if t.Name != "" && len(all) > 1 {
			t.Name += "-" + t.Hosts[0]
		}
		all[i], _ = findTarget(old, t)
		all[i].Hosts = t.Hosts
	}
	return all
}

// checkDirectories checks that each directory target is what salvor.yaml says, and warns about risky ones.
// Unless it is among those that were named again, one that is in use must still be a vault.
func (s *Setup) checkDirectories(ctx context.Context, named []cluster.VaultTarget) error {
	withEtcd, outlivesNodes := map[string][]string{}, false
	for _, t := range s.Config.Vault.Targets {
		if t.Dir == "" {
			outlivesNodes = true
			continue
		}
		if slices.ContainsFunc(s.Config.Members, func(m cluster.Member) bool { return hostfiles.Covered(t.Dir, []string{m.DataDir}) }) {
			return i18n.Errorf("target %s is inside an etcd data dir, and would be lost with it", t.Dir)
		}
		all, err := s.inspectStorage(ctx, t.Dir)
		if err != nil {
			return err
		}
		var used []agentsetup.Storage
		_, isNamed := findTarget(named, t)
		for i, a := range s.agents {
			if !isOn(t, a.Host.Name) {
				continue
			}
			_, inUse := findTarget(cmp.Or(s.installed.Vault, &cluster.Vault{}).Targets, t)
			if inUse && len(a.Removable) > 0 && !all[i].IsVault && !isNamed {
				return i18n.WithHint(i18n.Errorf("%s on %s has no backups any more", t.Dir, a.Host.Name), "mount its disk, pass it with --target to initialize it again, or remove it with --remove-target")
			}
			used, outlivesNodes = append(used, all[i]), outlivesNodes || all[i].Share != ""
			if all[i].WithEtcd {
				withEtcd[t.Dir] = append(withEtcd[t.Dir], a.Host.Name)
			}
		}
		if len(used) > 1 && !isShared(used) {
			return i18n.WithHint(i18n.Errorf("target %s: %s is not the same network file system on all its hosts", t.Name, t.Dir),
				"mount it on each of them, or pass it with --target to keep one copy on each node")
		}
	}
	s.warnOfDirectories(withEtcd, outlivesNodes)
	return nil
}

// warnOfDirectories warns of the directories that share a disk with etcd, and if all targets are lost with the nodes.
func (s *Setup) warnOfDirectories(withEtcd map[string][]string, outlivesNodes bool) {
	for _, dir := range slices.Sorted(maps.Keys(withEtcd)) {
		s.warnings = append(s.warnings, i18n.New("warning.target-with-etcd",
			"%s is on etcd's file system on %s. A failed disk loses both.", dir, strings.Join(withEtcd[dir], ", ")))
	}
	if !outlivesNodes && s.Config.Managed != nil {
		s.warnings = append(s.warnings, i18n.New("warning.only-on-machine",
			"Backups are stored only on this machine, and are lost with it. Add an s3:// or sftp:// target."))
	} else if !outlivesNodes {
		s.OnlyOnNodes = true
		s.warnings = append(s.warnings, i18n.New("warning.only-on-nodes",
			"Backups are stored only on the nodes, and are lost with them. Add an s3:// or sftp:// target."))
	}
}

// isOn reports whether a host reaches a target without the help of another host.
func isOn(t cluster.VaultTarget, host string) bool {
	return len(t.Hosts) == 0 || slices.Contains(t.Hosts, host)
}

// newName returns a name for t that none of the others has.
func newName(t cluster.VaultTarget, others []cluster.VaultTarget) string {
	base := "share"
	switch {
	case t.IsOnServer():
		base = t.Storage().Kind
	case len(t.Hosts) == 0:
		base = "dir"
	case len(t.Hosts) == 1:
		base = "disk-" + t.Hosts[0]
	}
	name := base
	for n := 2; slices.ContainsFunc(others, func(o cluster.VaultTarget) bool { return o.Name == name }); n++ {
		name = fmt.Sprintf("%s.%d", base, n)
	}
	return name
}

// objectivesFor requires a copy on each target. With the default objectives, a vault without offline
// media would always be reported as failing.
func objectivesFor(targets []cluster.VaultTarget) cluster.VaultObjectives {
	return cluster.VaultObjectives{Copies: new(len(targets)), Media: new(1), Offsite: new(0), Offline: new(0)}
}
