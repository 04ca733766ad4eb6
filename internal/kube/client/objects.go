package client

import (
	"context"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Namespaces returns the sorted names of all namespaces, including terminating ones, and the UID of
// kube-system. It returns ErrTooMany if there are more than 1000.
func (c *Client) Namespaces(ctx context.Context) (names []string, system string, err error) {
	all, err := listSmall[metadata](ctx, c, "/api/v1/namespaces", mediaMetadata)
	names = []string{}
	for _, o := range all {
		names = append(names, o.Name)
		if o.Name == "kube-system" {
			system = string(o.UID)
		}
	}
	slices.Sort(names)
	return names, system, err
}

// CRDNames returns the sorted names of all CRDs, including those being deleted. It returns
// ErrTooMany if there are more than 1000.
func (c *Client) CRDNames(ctx context.Context) ([]string, error) {
	all, err := listSmall[metadata](ctx, c, "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", mediaMetadata)
	names := []string{}
	for _, o := range all {
		names = append(names, o.Name)
	}
	slices.Sort(names)
	return names, err
}

// statusObject is an object's metadata with the status fields that many kinds share.
type statusObject struct {
	Metadata metav1.ObjectMeta
	Spec     struct{ PodCIDRs []string }
	Status   struct {
		Phase      string
		Conditions []metav1.Condition
		NodeInfo   struct{ KubeletVersion string }
	}
}

// LostClaims returns the names of the PVCs in phase Lost, whose volume no longer exists.
func (c *Client) LostClaims(ctx context.Context) ([]string, error) {
	all, err := listSmall[statusObject](ctx, c, "/api/v1/persistentvolumeclaims", mediaJSON)
	out := []string{}
	for _, o := range all {
		if o.Status.Phase == "Lost" {
			out = append(out, o.Metadata.Namespace+"/"+o.Metadata.Name)
		}
	}
	return out, err
}

// TerminatingNamespaces returns the namespaces that have been terminating since before the given time, each
// with the reason from its conditions.
func (c *Client) TerminatingNamespaces(ctx context.Context, before time.Time) ([]string, error) {
	all, err := listSmall[statusObject](ctx, c, "/api/v1/namespaces", mediaJSON)
	out := []string{}
	for _, o := range all {
		if o.Metadata.DeletionTimestamp == nil || o.Metadata.DeletionTimestamp.After(before) {
			continue
		}
		why := ""
		for _, x := range o.Status.Conditions {
			if x.Status == "True" {
				why = ": " + x.Reason
			}
		}
		out = append(out, o.Metadata.Name+why)
	}
	return out, err
}

// UnavailableAPIServices returns the aggregated APIs that are not available, each with the reason.
func (c *Client) UnavailableAPIServices(ctx context.Context) ([]string, error) {
	all, err := listSmall[statusObject](ctx, c, "/apis/apiregistration.k8s.io/v1/apiservices", mediaJSON)
	out := []string{}
	for _, o := range all {
		if x := meta.FindStatusCondition(o.Status.Conditions, "Available"); x != nil && x.Status != "True" {
			out = append(out, o.Metadata.Name+": "+x.Reason)
		}
	}
	return out, err
}
