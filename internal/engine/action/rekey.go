package action

import (
	"path/filepath"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// KindReplaceFiles is the Kind of ReplaceFiles.
const KindReplaceFiles Kind = "replace-files"

// ReplaceFiles installs files that were copied to the host, while the components keep running. The old
// files are copied aside first.
type ReplaceFiles struct {
	PutFiles
	// Intermediate is true if a later step overwrites some of the files, so they are not verified.
	Intermediate bool `json:"passing,omitempty"`
}

// Kind implements Action.
func (ReplaceFiles) Kind() Kind { return KindReplaceFiles }

// Traits implements Action.
func (a ReplaceFiles) Traits() Traits {
	return Traits{Persists: !a.Intermediate, NonAtomic: true, WritesSetup: true}
}

// Text implements Action.
func (a ReplaceFiles) Text() i18n.Text {
	return i18n.New("action.replace-files", "Rewrite %s; the old files are kept in %s", a.fileNames(), a.Aside)
}

func (a ReplaceFiles) fileNames() string {
	var names []string
	for _, f := range a.Files {
		names = append(names, filepath.Base(f.Path))
	}
	return strings.Join(names, ", ")
}

func (a ReplaceFiles) undo() []Action {
	return []Action{TakeFilesBack{Files: a.Files, Aside: a.Aside, Live: true}}
}

// KindRestartPods is the Kind of RestartPods.
const KindRestartPods Kind = "restart-pods"

// RestartPods stops the containers of pods on the step's host, so that the kubelet restarts them.
// It is for pods that still trust a CA that has been replaced.
type RestartPods struct {
	// Pods lists the pods as NAMESPACE/NAME.
	Pods []string `json:"pods"`
}

// Kind implements Action.
func (RestartPods) Kind() Kind { return KindRestartPods }

// Risk implements Action.
func (RestartPods) Risk() Risk { return RiskLow }

// Traits implements Action.
func (RestartPods) Traits() Traits {
	return Traits{Queries: cluster.RoleAPIServer, Optional: AlwaysOptional, Minor: true}
}

// Text implements Action.
func (a RestartPods) Text() i18n.Text {
	return i18n.New("action.restart-pods", "Restart the pods that trust only the old CA: %s", strings.Join(a.Pods, ", "))
}
