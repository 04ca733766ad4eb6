package local

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/node"
)

// disabledManifests reads the manifests that Salvor moved out of the kubelet's directories during a
// case (see node.Manifest). They are in a sibling directory, or in a hidden subdirectory if the
// manifest directory is a mount point. Older versions of a manifest, and pods that have an enabled
// manifest again, are omitted.
func (m localHost) disabledManifests(live cluster.Known[[]cluster.Manifest]) cluster.Known[[]cluster.Manifest] {
	out := []cluster.Manifest{}
	for _, dir := range m.disabledDirs() {
		entries, err := os.ReadDir(m.underRoot(dir))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return cluster.Unknown[[]cluster.Manifest]("%v", err)
		}
		for _, e := range entries {
			if strings.HasPrefix(e.Name(), ".") || e.IsDir() || strings.Contains(e.Name(), ".older-") {
				continue
			}
			f := m.manifest(dir, e)
			if f.Pod.OK && !definesPod(live.Value, f.Pod.Value) {
				out = append(out, f)
			}
		}
	}
	return cluster.Is(out)
}

// disabledUnits returns the drop-ins with which Salvor has disabled this host's units during a case.
func (m localHost) disabledUnits() ([]string, error) { return node.DisabledUnits(m.underRoot("/")) }

// disabledDirs returns the directories in which Salvor keeps this host's disabled manifests.
func (m localHost) disabledDirs() []string {
	dirs := []string{m.staticPodPath()}
	add := func(manifest string) {
		if manifest != "" {
			dirs = append(dirs, filepath.Dir(manifest))
		}
	}
	for _, c := range m.members() {
		add(c.Run.StaticPod)
	}
	if n, ok := m.cfg.Node(m.host); ok {
		for _, c := range []cluster.Component{n.APIServer, n.ControllerManager, n.Scheduler} {
			add(c.StaticPod)
		}
	}
	seen := map[string]bool{}
	var out []string
	for _, d := range dirs {
		if m.isLive() {
			if to, err := filepath.EvalSymlinks(d); err == nil {
				d = to
			}
		}
		if d = filepath.Clean(d); !seen[d] {
			seen[d] = true
			out = append(out, d+".salvor", filepath.Join(d, ".salvor"))
		}
	}
	return out
}

func definesPod(manifests []cluster.Manifest, p cluster.StaticPod) bool {
	for _, f := range manifests {
		if f.Pod.OK && f.Pod.Value.Name == p.Name && f.Pod.Value.Namespace == p.Namespace {
			return true
		}
	}
	return false
}

// journalLine holds the fields of a journal entry that show which case disabled a pod. Package
// casefile writes the journal. Step is a step ID of the form ACTION@….
type journalLine struct {
	Event string `json:"event"`
	Step  string `json:"step"`
}

// plannedStep holds the fields of a mirrored plan's step that show which pod it disables or enables.
type plannedStep struct {
	ID   string `json:"id"`
	Host string `json:"host"`
	Kind string `json:"kind"`
	Do   struct {
		Role string `json:"role"`
	} `json:"do"`
}

// podsOf returns the names of the pods that the manifests define.
func podsOf(all []cluster.Manifest) []string {
	var out []string
	for _, f := range all {
		if f.Pod.OK {
			out = append(out, f.Pod.Value.Name)
		}
	}
	return out
}

// componentsOfDropIns returns the components in the units that the drop-ins disable, under the names
// that they would have as static pods.
func (m localHost) componentsOfDropIns(dropIns []string) []string {
	as := map[string]string{}
	for _, c := range m.members() {
		as[strings.TrimSuffix(c.Run.Systemd, ".service")] = "etcd"
	}
	if n, ok := m.cfg.Node(m.host); ok {
		for _, r := range cluster.Roles() {
			as[strings.TrimSuffix(n.Component(r).Systemd, ".service")] = string(r)
		}
	}
	var out []string
	for _, d := range dropIns {
		unit := strings.TrimSuffix(strings.TrimSuffix(filepath.Base(filepath.Dir(d)), ".d"), ".service")
		if name := as[unit]; name != "" {
			unit = name
		}
		out = append(out, unit)
	}
	return out
}

// disabledBy returns the newest case that disabled one of the given pods or units on this host and
// has not enabled it since, according to the mirrored plans and journals. It returns "" if there is none.
func (m localHost) disabledBy(kept []string) string {
	released := map[string]bool{} // enabled by a newer case, so older cases do not count
	for _, journal := range m.journals() {
		held := m.disabledIn(filepath.Dir(journal))
		for _, pod := range kept {
			if held[pod] && !released[pod] {
				return filepath.Base(filepath.Dir(journal))
			}
		}
		for pod, still := range held {
			released[pod] = released[pod] || !still
		}
	}
	return ""
}

// disabledIn returns the pods that a case acted on, on this host. The value is true if the pod is
// still disabled, and false if the case enabled it again.
func (m localHost) disabledIn(dir string) map[string]bool {
	var plan struct {
		Steps []plannedStep `json:"steps"`
	}
	b, err := os.ReadFile(filepath.Join(dir, "plan.json"))
	if err != nil || json.Unmarshal(b, &plan) != nil {
		return nil
	}
	journal, err := os.ReadFile(filepath.Join(dir, "journal.jsonl"))
	if err != nil {
		return nil
	}
	steps := map[string]plannedStep{}
	for _, s := range plan.Steps {
		if s.Host == m.host {
			steps[s.ID] = s
		}
	}
	held := map[string]bool{}
	for line := range strings.Lines(string(journal)) {
		var e journalLine
		if json.Unmarshal([]byte(line), &e) == nil {
			steps[e.Step].apply(e.Event, held)
		}
	}
	return held
}

// apply records a step's event. A pod counts as disabled as soon as that step has started, but as
// enabled only when that step is done.
func (s plannedStep) apply(event string, held map[string]bool) {
	pod := s.Do.Role
	switch s.Kind {
	case "stop-member", "start-member":
		pod = "etcd"
	case "fence-component", "release-component":
	default:
		return
	}
	switch holds := s.Kind == "stop-member" || s.Kind == "fence-component"; {
	case holds && (event == "started" || event == "done"):
		held[pod] = true
	case !holds && event == "done":
		held[pod] = false
	}
}
