package recreate

import (
	"strings"

	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// Calico's API server serves the custom resources of CalicoStorage a second time, in CalicoAPI. A backup
// through the API therefore has each object twice.
const (
	CalicoAPI     = "projectcalico.org"
	CalicoStorage = "crd.projectcalico.org"
)

// isGeneratedProfile reports whether r is a Profile that Calico computes, for example from a namespace
// or a service account. It cannot be created.
func isGeneratedProfile(r worklist.Ref) bool {
	return r.Is(CalicoAPI+"/Profile") && (strings.HasPrefix(r.Name, "kns.") || strings.HasPrefix(r.Name, "ksa.") || r.Name == "projectcalico-default-allow")
}
