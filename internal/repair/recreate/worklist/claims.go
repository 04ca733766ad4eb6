package worklist

import "github.com/salvor-project/salvor/internal/kube/edit"

// Rebinding moves an existing PVC to another volume.
type Rebinding struct {
	Claim Ref `json:"claim"`
	// From is the PVC as it is now, and To the PVC that replaces it.
	From map[string]any `json:"from"`
	To   map[string]any `json:"to"`
}

// VolumeOf returns a PVC's volume. It returns false for an unbound PVC and for other objects.
func VolumeOf(r Ref, body map[string]any) (Ref, bool) {
	name := edit.Text(body, "spec", "volumeName")
	return Ref{Version: "v1", Resource: "persistentvolumes", Kind: "PersistentVolume", Name: name}, r.Is("/PersistentVolumeClaim") && name != ""
}
