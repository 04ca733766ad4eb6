// Package fault injects the failures of real clusters into a lab, and heals them.
package fault

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/lab/layout/k3s"
	"github.com/salvor-project/salvor/lab/machine"
	"github.com/salvor-project/salvor/lab/state"
)

// Fault is one way to break a machine.
type Fault struct {
	Name         string
	Description  string     // one-line description
	Options      []Option   // options, given as KEY=VALUE
	Shared       bool       // the fault affects the shared load balancer, so it takes no machine
	Irreversible string     // why the fault cannot be healed; empty if it can
	Inject       InjectFunc // injects the fault
	Heal         HealFunc   // undoes the fault; nil if Irreversible is set

	Layouts     []string          // the layouts that it applies to; empty for all
	K3sDefaults map[string]string // the options that have another default in the k3s layout
}

// Option is a KEY=VALUE option of a fault, with its default.
type Option struct{ Name, Default, Description string }

// InjectFunc injects a fault into one machine. It returns the notes that are needed to heal it.
type InjectFunc func(ctx context.Context, s *Env, m machine.Machine) (map[string]string, error)

// HealFunc undoes what an InjectFunc did.
type HealFunc func(ctx context.Context, s *Env, m machine.Machine, notes map[string]string) error

// Env is the lab and the options that a fault works with.
type Env struct {
	Site    machine.Site
	Lab     *state.Lab
	Named   []machine.Machine // all machines named on the command line
	Options map[string]string // option values, including defaults
}

// All returns all faults, in the order of `break --list`.
func All() []Fault {
	return slices.Concat(
		[]Fault{wipeDataDir(), hideDataDir(), powerCut(), partition(), freeze(), stopUnit(), maskUnit(),
			tearWAL(), flipWAL(), flipDB(), truncateDB(), fillDisk(), readOnly(), expireCerts(), raiseAlarm(),
			cutVIP(), misleadBalancer(), takeAddress(), corruptContainerd(), removeImage(), removeFile()},
		only([]string{"kubeadm", "external"}, swapKeys(), loseEncryptionKey(), refuseKubelet(),
			breakManifest(), deleteManifest(), backupManifest(), badFlag(), trustOther(), changeKey(), takeRights()),
		only([]string{"external"}, badSetting()),
		only([]string{state.K3s}, deleteDB(), reinstall(), startOnSQLite(), deleteNode(), changeNodeIP(), newerFiles(),
			wrongToken(), stuckServingCert(), clusterReset(), leaveResetFlag(), failRestore()),
	)
}

// only limits faults to some layouts.
func only(layouts []string, faults ...Fault) []Fault {
	for i := range faults {
		faults[i].Layouts = layouts
	}
	return faults
}

// Find returns the fault with the given name or unique name prefix.
func Find(name string) (Fault, error) {
	var found []Fault
	for _, f := range All() {
		if f.Name == name {
			return f, nil
		}
		if strings.HasPrefix(f.Name, name) {
			found = append(found, f)
		}
	}
	if len(found) != 1 {
		return Fault{}, fmt.Errorf("unknown or ambiguous fault %q: see \"break --list\"", name)
	}
	return found[0], nil
}

// ParseOptions validates options of the form KEY=VALUE and fills in the defaults. It fails if the
// fault does not apply to the lab's layout.
func (f Fault) ParseOptions(lab *state.Lab, words []string) (map[string]string, error) {
	if len(f.Layouts) > 0 && !slices.Contains(f.Layouts, lab.Layout) {
		return nil, fmt.Errorf("%s needs the %s layout, but this lab has %s: see \"break --list\"", f.Name, strings.Join(f.Layouts, " or "), lab.Layout)
	}
	chosen := map[string]string{}
	for _, k := range f.Options {
		chosen[k.Name] = k.Default
	}
	if lab.Layout == state.K3s {
		maps.Copy(chosen, f.K3sDefaults)
	}
	for _, word := range words {
		name, value, _ := strings.Cut(word, "=")
		if _, ok := chosen[name]; !ok {
			return nil, fmt.Errorf("%s has no option %q: see \"break --list\"", f.Name, name)
		}
		chosen[name] = value
	}
	return chosen, nil
}

// etcdDir is etcd's data directory where etcd is a program of its own.
const etcdDir = "/var/lib/etcd"

// dataDir returns etcd's data directory.
func (s *Env) dataDir() string {
	if s.Lab.Layout == state.K3s {
		return k3s.EtcdDir
	}
	return etcdDir
}

// etcdProcess returns the name of the process that contains etcd, for signal.
func (s *Env) etcdProcess() string {
	if s.Lab.Layout == state.K3s {
		return k3sServer
	}
	return "etcd"
}

// root returns the local path of a file on a machine.
func (s *Env) root(m machine.Machine, path string) string {
	return filepath.Join(s.Site.Root(m), path)
}

// isNamed reports whether m was named on the command line.
func (s *Env) isNamed(m machine.Machine) bool {
	return slices.ContainsFunc(s.Named, func(n machine.Machine) bool { return n.Name == m.Name })
}

// whileFrozen runs do while all processes with the given name are stopped, and then kills them.
// Their supervisor restarts them on the files that do has changed. If the machine is off,
// whileFrozen only runs do.
func whileFrozen(ctx context.Context, m machine.Machine, process string, do func() error) error {
	pid, err := machine.InitPID(ctx, m)
	if err != nil {
		return err
	}
	if pid == 0 {
		return do()
	}
	signal(ctx, m, "STOP", process)
	err = do()
	signal(ctx, m, "KILL", process)
	return err
}

// signal sends a signal to all processes with the given name, or to the main process of
// NAME.service. It reports whether there were any.
func signal(ctx context.Context, m machine.Machine, signal, process string) bool {
	if strings.HasSuffix(process, ".service") {
		_, err := machine.Exec(ctx, m, "systemctl", "kill", "--kill-whom=main", "--signal", signal, process)
		return err == nil
	}
	process = process[:min(len(process), 15)] // the kernel truncates process names to 15 bytes
	_, err := machine.Exec(ctx, m, "pkill", "-"+signal, "-x", process)
	return err == nil
}

// saveCopy copies a machine's file to a place outside the machine, and returns the copy's path.
func (s *Env) saveCopy(m machine.Machine, path string) (string, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	dir := s.Site.SavedFiles(m)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", err
	}
	f, err := os.CreateTemp(dir, filepath.Base(path)+"-")
	if err != nil {
		return "", err
	}
	if _, err := f.Write(data); err != nil {
		_ = f.Close()
		return "", err
	}
	return f.Name(), f.Close()
}

// restoreFile atomically replaces path with a saved copy.
func restoreFile(kept, path string) error {
	data, err := os.ReadFile(kept)
	if err != nil {
		return err
	}
	return replace(path, data)
}

// replace writes a file atomically. The temporary file is created one directory higher, so that
// a kubelet does not read it as a manifest.
func replace(path string, data []byte) error {
	part := filepath.Join(filepath.Dir(filepath.Dir(path)), "."+filepath.Base(path)+".lab")
	if err := os.WriteFile(part, data, 0o600); err != nil {
		return err
	}
	return os.Rename(part, path)
}
