package local

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/node"
)

// disabledManifests reads the manifests that Salvor moved out of the kubelet's directories during a
// case (see node.Manifest). They are in a sibling directory, or in a hidden subdirectory if the
// manifest directory is a mount point. Older versions of a manifest, and pods that have an enabled
// manifest again, are omitted.
func (h localHost) disabledManifests(enabled cluster.Known[[]cluster.Manifest]) cluster.Known[[]cluster.Manifest] {
	out := []cluster.Manifest{}
	for _, dir := range h.disabledDirs() {
		entries, err := os.ReadDir(h.underRoot(dir))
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
			f := h.readManifest(dir, e)
			if f.Pod.OK && !definesPod(enabled.Value, f.Pod.Value) {
				out = append(out, f)
			}
		}
	}
	return cluster.Is(out)
}

// disabledUnits returns the drop-ins with which Salvor has disabled this host's units during a case.
func (h localHost) disabledUnits() ([]string, error) { return node.DisabledUnits(h.underRoot("/")) }

// disabledDirs returns the directories in which Salvor keeps this host's disabled manifests.
func (h localHost) disabledDirs() []string {
	dirs := []string{h.staticPodPath()}
	add := func(manifest string) {
		if manifest != "" {
			dirs = append(dirs, filepath.Dir(manifest))
		}
	}
	for _, c := range h.members() {
		add(c.Run.StaticPod)
	}
	if n, ok := h.cfg.Node(h.host); ok {
		for _, c := range []cluster.Component{n.APIServer, n.ControllerManager, n.Scheduler} {
			add(c.StaticPod)
		}
	}
	seen := map[string]bool{}
	var out []string
	for _, d := range dirs {
		if h.isLive() {
			if to, err := filepath.EvalSymlinks(d); err == nil {
				d = to
			}
		}
		d = filepath.Clean(d)
		if !seen[d] {
			seen[d] = true
			out = append(out, d+".salvor", filepath.Join(d, ".salvor"))
		}
	}
	return out
}

func definesPod(manifests []cluster.Manifest, p cluster.StaticPod) bool {
	return slices.ContainsFunc(manifests, func(f cluster.Manifest) bool {
		return f.Pod.OK && f.Pod.Value.Name == p.Name && f.Pod.Value.Namespace == p.Namespace
	})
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
func (h localHost) componentsOfDropIns(dropIns []string) []string {
	componentByUnit := map[string]string{}
	for _, c := range h.members() {
		componentByUnit[strings.TrimSuffix(c.Run.Systemd, ".service")] = "etcd"
	}
	if n, ok := h.cfg.Node(h.host); ok {
		for _, r := range cluster.Roles() {
			componentByUnit[strings.TrimSuffix(n.Component(r).Systemd, ".service")] = string(r)
		}
	}
	var out []string
	for _, d := range dropIns {
		unit := strings.TrimSuffix(strings.TrimSuffix(filepath.Base(filepath.Dir(d)), ".d"), ".service")
		if name := componentByUnit[unit]; name != "" {
			unit = name
		}
		out = append(out, unit)
	}
	return out
}

// caseThatDisabled returns the newest case that disabled one of the given pods or units on this host and
// has not enabled it since, according to the mirrored plans and journals. It returns "" if there is none.
func (h localHost) caseThatDisabled(pods []string) string {
	enabledLater := map[string]bool{} // enabled by a newer case, so older cases do not count
	for _, journal := range h.journals() {
		disabled := h.podsDisabledIn(filepath.Dir(journal))
		for _, pod := range pods {
			if disabled[pod] && !enabledLater[pod] {
				return filepath.Base(filepath.Dir(journal))
			}
		}
		for pod, still := range disabled {
			enabledLater[pod] = enabledLater[pod] || !still
		}
	}
	return ""
}

// podsDisabledIn returns the pods that a case acted on, on this host. The value is true if the pod is
// still disabled, and false if the case enabled it again.
func (h localHost) podsDisabledIn(dir string) map[string]bool {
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
		if s.Host == h.host {
			steps[s.ID] = s
		}
	}
	disabled := map[string]bool{}
	for line := range strings.Lines(string(journal)) {
		var e journalLine
		if json.Unmarshal([]byte(line), &e) == nil {
			steps[e.Step].apply(e.Event, disabled)
		}
	}
	return disabled
}

// apply records a step's event. A pod counts as disabled as soon as that step has started, but as
// enabled only when that step is done.
func (s plannedStep) apply(event string, disabled map[string]bool) {
	pod := s.Do.Role
	switch s.Kind {
	case "stop-member", "start-member":
		pod = "etcd"
	case "fence-component", "release-component":
	default:
		return
	}
	disables := s.Kind == "stop-member" || s.Kind == "fence-component"
	switch {
	case disables && (event == "started" || event == "done"):
		disabled[pod] = true
	case !disables && event == "done":
		disabled[pod] = false
	}
}
