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
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/repair/agentsetup"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
	"github.com/salvor-project/salvor/internal/vault/catalog"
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

func findTarget(all []cluster.VaultTarget, t cluster.VaultTarget) (cluster.VaultTarget, bool) {
	for _, other := range all {
		if Location(other) == Location(t) && other.Storage().Server == t.Storage().Server {
			return other, true
		}
	}
	return t, false
}

// setTargets replaces the vault's targets if any are given, and checks the directories among them.
func (s *Setup) setTargets(ctx context.Context, given []string) error {
	s.isNewVault = s.Config.Vault == nil
	s.Config.Vault = cmp.Or(s.Config.Vault, &cluster.Vault{})
	v := s.Config.Vault
	old := v.Targets
	if len(given) > 0 {
		v.Targets = nil
	}
	for _, text := range given {
		targets, err := s.expandTarget(ctx, text, old)
		if err != nil {
			return err
		}
		for _, t := range targets {
			if _, twice := findTarget(v.Targets, t); !twice {
				t.Name = cmp.Or(t.Name, newName(t, slices.Concat(old, v.Targets)))
				v.Targets = append(v.Targets, t)
			}
		}
	}
	if s.isNewVault || reflect.DeepEqual(v.Objectives, objectivesFor(old)) { // the operator has not set any
		v.Objectives = objectivesFor(v.Targets)
	}
	return s.checkDirectories(ctx, len(given) > 0)
}

// expandTarget returns the targets for one argument. Those among old keep their other settings.
func (s *Setup) expandTarget(ctx context.Context, text string, old []cluster.VaultTarget) ([]cluster.VaultTarget, error) {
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

// directoryTargets returns one target for each separate storage that the hosts have at a directory: one
// for a share that all of them mount, or one for each local disk.
func (s *Setup) directoryTargets(given cluster.VaultTarget, storage []agentsetup.Storage, old []cluster.VaultTarget) (all []cluster.VaultTarget) {
	// Agents can write to each other's directories, which therefore must hold nothing but backups.
	if slices.ContainsFunc(storage, func(d agentsetup.Storage) bool { return d.OtherFiles }) {
		given.Dir = path.Join(given.Dir, "salvor")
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
// Unless the targets were named again, one that is in use must still be a vault.
func (s *Setup) checkDirectories(ctx context.Context, named bool) error {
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
		for i, a := range s.agents {
			if !isOn(t, a.Host.Name) {
				continue
			}
			_, inUse := findTarget(cmp.Or(s.installed.Vault, &cluster.Vault{}).Targets, t)
			if inUse && len(a.Removable) > 0 && !all[i].IsVault && !named {
				return i18n.WithHint(i18n.Errorf("%s on %s has no backups any more", t.Dir, a.Host.Name), "mount its disk, or pass all targets with --target to initialize it again")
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
	for _, dir := range slices.Sorted(maps.Keys(withEtcd)) {
		s.warnings = append(s.warnings, i18n.New("warning.target-with-etcd",
			"%s is on etcd's file system on %s. A failed disk loses both.", dir, strings.Join(withEtcd[dir], ", ")))
	}
	if !outlivesNodes && s.Config.Managed != nil {
		s.warnings = append(s.warnings, i18n.New("warning.only-on-machine",
			"Backups are stored only on this machine, and are lost with it. Add an s3:// or sftp:// target."))
	} else if !outlivesNodes {
		s.warnings = append(s.warnings, i18n.New("warning.only-on-nodes",
			"Backups are stored only on the nodes, and are lost with them. Add an s3:// or sftp:// target."))
	}
	return nil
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
