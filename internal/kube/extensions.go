package kube

import (
	"encoding/json"
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Backend is an in-cluster Service that an API server calls. The zero value means none.
type Backend struct {
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
}

// decodeStoredJSON decodes a value that kube-apiserver always stores as JSON: a custom resource, a CRD or
// an APIService. Those use the codecs of k8s.io/apiextensions-apiserver and k8s.io/kube-aggregator.
func decodeStoredJSON(value []byte, into any) error {
	if !isJSONObject(value) {
		return i18n.Errorf("read stored object: the value is not JSON")
	}
	if err := json.Unmarshal(value, into); err != nil {
		return i18n.Errorf("read stored object: %w", err)
	}
	return nil
}

// APIServiceBackend returns the Service behind a stored APIService, or the zero value if the API
// server serves it locally.
func APIServiceBackend(value []byte) (Backend, error) {
	var a struct {
		Spec struct {
			Service *Backend `json:"service"`
		} `json:"spec"`
	}
	if err := decodeStoredJSON(value, &a); err != nil || a.Spec.Service == nil {
		return Backend{}, err
	}
	return *a.Spec.Service, nil
}

// CRD holds the fields of a CustomResourceDefinition that decide whether its objects can be read
// after a restore.
type CRD struct {
	Group, Kind string
	// Converter is the Service of its conversion webhook.
	Converter Backend
	// Unserved lists the stored versions that the CRD no longer defines.
	Unserved []string
}

// ReadCRD decodes a stored CustomResourceDefinition.
func ReadCRD(value []byte) (CRD, error) {
	type client struct {
		Service *Backend `json:"service"`
	}
	var crd struct {
		Spec struct {
			Group string `json:"group"`
			Names struct {
				Kind string `json:"kind"`
			} `json:"names"`
			Versions []struct {
				Name string `json:"name"`
			} `json:"versions"`
			Conversion struct {
				Strategy string `json:"strategy"`
				Webhook  struct {
					ClientConfig client `json:"clientConfig"`
				} `json:"webhook"`
				// CRDs are still stored in their v1beta1 form.
				ClientConfig client `json:"webhookClientConfig"`
			} `json:"conversion"`
		} `json:"spec"`
		Status struct {
			Stored []string `json:"storedVersions"`
		} `json:"status"`
	}
	if err := decodeStoredJSON(value, &crd); err != nil {
		return CRD{}, err
	}
	out := CRD{Group: crd.Spec.Group, Kind: crd.Spec.Names.Kind}
	for _, c := range []client{crd.Spec.Conversion.Webhook.ClientConfig, crd.Spec.Conversion.ClientConfig} {
		if crd.Spec.Conversion.Strategy == "Webhook" && c.Service != nil {
			out.Converter = *c.Service
		}
	}
	var definedVersions []string
	for _, v := range crd.Spec.Versions {
		definedVersions = append(definedVersions, v.Name)
	}
	for _, v := range crd.Status.Stored {
		if !slices.Contains(definedVersions, v) {
			out.Unserved = append(out.Unserved, v)
		}
	}
	return out, nil
}

// IsGitOps reports whether a resource path under Root belongs to a GitOps controller (Argo CD, Flux
// or Fleet), which reconciles the cluster with an external source.
func IsGitOps(resource string) bool {
	switch resource {
	case "argoproj.io/applications", "argoproj.io/applicationsets", "kustomize.toolkit.fluxcd.io/kustomizations",
		"helm.toolkit.fluxcd.io/helmreleases", "fleet.cattle.io/bundles", "fleet.cattle.io/gitrepos":
		return true
	}
	return false
}

// Reconciles reports whether a stored GitOps object is reconciled automatically: an Argo CD
// Application has automated sync, and any other object is neither suspended nor paused.
func Reconciles(resource string, value []byte) (bool, error) {
	var o struct {
		Spec struct {
			Suspend bool `json:"suspend"`
			Paused  bool `json:"paused"`
			Sync    struct {
				Automated *struct {
					Enabled *bool `json:"enabled"`
				} `json:"automated"`
			} `json:"syncPolicy"`
		} `json:"spec"`
	}
	if err := decodeStoredJSON(value, &o); err != nil {
		return false, err
	}
	if resource == "argoproj.io/applications" {
		a := o.Spec.Sync.Automated
		return a != nil && (a.Enabled == nil || *a.Enabled), nil
	}
	return !o.Spec.Suspend && !o.Spec.Paused, nil
}
