package recreate

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

// DropAllocated removes from a Service the cluster IPs and node ports that the API server rejected in
// err, so that new ones are allocated. It returns the removed fields, or nil if there are none.
func DropAllocated(body map[string]any, err error) (dropped []string) {
	var status *client.StatusError
	if !errors.As(err, &status) || body["kind"] != "Service" || body["apiVersion"] != "v1" {
		return nil
	}
	fields := status.Fields
	if strings.Contains(status.Message, "HealthCheck NodePort") { // an internal error, which names no field
		fields = []string{"spec.healthCheckNodePort"}
	}
	for _, field := range fields {
		if release(edit.Map(body, "spec"), field) {
			dropped = append(dropped, field)
		}
	}
	return dropped
}

// release removes an allocated field from a Service's spec, and reports whether it was set.
func release(spec map[string]any, field string) bool {
	for i, p := range edit.List(spec, "ports") {
		if field == nodePortField(i) && edit.Get(p, "nodePort") != nil {
			delete(edit.Map(p), "nodePort")
			return true
		}
	}
	before := len(spec)
	isFamily := strings.HasPrefix(field, "spec.ipFamilies") // the cluster lacks IPv4 or IPv6
	if isFamily {
		delete(spec, "ipFamilies")
	}
	isAddress := isFamily || strings.HasPrefix(field, "spec.clusterIP")
	if isAddress && spec["clusterIP"] != "None" {
		delete(spec, "clusterIP")
		delete(spec, "clusterIPs")
	}
	if field == "spec.healthCheckNodePort" {
		delete(spec, "healthCheckNodePort")
	}
	return len(spec) < before
}

func nodePortField(i int) string { return fmt.Sprintf("spec.ports[%d].nodePort", i) }

// allocations returns a Service's addresses and node ports, by field.
func allocations(service map[string]any) map[string]string {
	all := map[string]string{}
	add := func(field string, value any) {
		if value != nil && value != "None" {
			all[field] = fmt.Sprint(value)
		}
	}
	add("spec.clusterIP", edit.Get(service, "spec", "clusterIP"))
	add("spec.healthCheckNodePort", edit.Get(service, "spec", "healthCheckNodePort"))
	for i, ip := range edit.List(service, "spec", "clusterIPs") {
		add(fmt.Sprintf("spec.clusterIPs[%d]", i), ip)
	}
	for i, p := range edit.List(service, "spec", "ports") {
		add(nodePortField(i), edit.Get(p, "nodePort"))
	}
	return all
}

// listAllocations returns the addresses and node ports of all Services.
func (a *API) listAllocations(ctx context.Context) (map[string]bool, error) {
	used := map[string]bool{}
	_, err := a.StreamPage(ctx, "/api/v1/services", func(item json.RawMessage) error {
		service, err := Decode(item)
		for _, value := range allocations(service) {
			used[value] = true
		}
		return err
	})
	return used, ignoreForbidden(err)
}

// releaseTaken drops the addresses and node ports that another Service has. A dry run does not detect
// them reliably, because it consults only its API server's memory.
func (t *dryRun) releaseTaken(out *Tried) error {
	used, err := t.allocated()
	own := allocations(out.Body)
	for _, field := range slices.Sorted(maps.Keys(own)) {
		if used[own[field]] && release(edit.Map(out.Body, "spec"), field) {
			out.Notes = append(out.Notes, takenNote(field))
		}
	}
	return err
}

func takenNote(fields string) i18n.Text {
	return i18n.New("undelete.note.taken", "gets a new %s, because the old one is now in use", fields)
}
