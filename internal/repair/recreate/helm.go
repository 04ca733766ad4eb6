package recreate

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/base64"
	"encoding/json"
	"io"
	"reflect"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// Release identifies a Helm release. Helm keeps a record of each revision in a Secret or a ConfigMap
// (helm.sh/helm pkg/storage/driver).
type Release struct{ Namespace, Name string }

// RecordOf returns the release of which r is a record, if any.
func RecordOf(r worklist.Ref) (Release, bool) {
	rest, found := strings.CutPrefix(r.Name, "sh.helm.release.v1.")
	end := strings.LastIndex(rest, ".v")
	if !found || end < 0 || !r.Is("/Secret", "/ConfigMap") {
		return Release{}, false
	}
	return Release{r.Namespace, rest[:end]}, true
}

// ReleaseOf returns the release that installed an object or of which it is a record, if any.
func ReleaseOf(o Object) (Release, bool) {
	if r, isRecord := RecordOf(o.Ref); isRecord {
		return r, true
	}
	annotations := edit.Map(o.Body, "metadata", "annotations")
	r := Release{edit.Text(annotations, "meta.helm.sh/release-namespace"), edit.Text(annotations, "meta.helm.sh/release-name")}
	return r, r.Namespace != "" && r.Name != ""
}

func releaseStatus(record map[string]any) string {
	return edit.Text(record, "metadata", "labels", "status")
}

// readRecord returns the content of a release record, or nil for any other object.
func readRecord(o Object) map[string]any {
	if _, isRecord := RecordOf(o.Ref); !isRecord {
		return nil
	}
	in := base64.NewDecoder(base64.StdEncoding, strings.NewReader(edit.Text(o.Body, "data", "release")))
	if o.Is("/Secret") {
		in = base64.NewDecoder(base64.StdEncoding, in)
	}
	unpacked, err := gzip.NewReader(in)
	if err != nil {
		return nil
	}
	const maxRecord = 64 << 20
	var record map[string]any
	d := json.NewDecoder(io.LimitReader(unpacked, maxRecord))
	d.UseNumber()
	if d.Decode(&record) != nil {
		return nil
	}
	return record
}

// Installed returns the objects in the manifest of a release's current record. Each is listed twice,
// because it may be cluster-scoped.
func Installed(o Object) (all []worklist.Need) {
	if status := releaseStatus(o.Body); status == "superseded" || status == "uninstalled" {
		return nil
	}
	record := readRecord(o)
	if record == nil {
		return nil
	}
	for _, h := range kube.ManifestHeads(edit.Text(record, "manifest")) {
		group, _ := kube.SplitAPIVersion(h.APIVersion)
		all = append(all, worklist.Need{Group: group, Kind: h.Kind, Namespace: cmp.Or(h.Metadata.Namespace, o.Namespace), Name: h.Metadata.Name}, worklist.Need{Group: group, Kind: h.Kind, Namespace: "", Name: h.Metadata.Name})
	}
	return all
}

// reinstateRelease reverts the status that `helm uninstall` gives a record before deleting it.
func reinstateRelease(o Object) {
	if releaseStatus(o.Body) != "uninstalling" {
		return
	}
	record := readRecord(o)
	info := edit.Map(record, "info")
	if info == nil {
		return
	}
	info["status"], info["description"] = "deployed", "Restored by salvor undelete"
	delete(info, "deleted")
	writeRecord(o, record)
	edit.Map(o.Body, "metadata", "labels")["status"] = "deployed"
}

// EditRecord lets change modify the content of a release record. It does nothing to other objects.
func EditRecord(o Object, change func(record map[string]any)) {
	if record := readRecord(o); record != nil {
		before := copyOf(record)
		if change(record); !reflect.DeepEqual(before, record) {
			writeRecord(o, record)
		}
	}
}

func writeRecord(o Object, record map[string]any) {
	var packed bytes.Buffer
	out := gzip.NewWriter(&packed)
	if json.NewEncoder(out).Encode(record) != nil || out.Close() != nil {
		return
	}
	text := base64.StdEncoding.EncodeToString(packed.Bytes())
	if o.Is("/Secret") {
		text = base64.StdEncoding.EncodeToString([]byte(text))
	}
	edit.Map(o.Body, "data")["release"] = text
}

// checkRelease compares an object with what the cluster still knows of its release.
func (t *dryRun) checkRelease(ctx context.Context, o Object, out *Tried) error {
	r, isManaged := ReleaseOf(o)
	if !isManaged {
		return nil
	}
	statuses, err := t.releases.get(r, func() (statuses []string, _ error) {
		for _, resource := range []string{"secrets", "configmaps"} {
			collection := worklist.Ref{Version: "v1", Resource: resource, Namespace: r.Namespace}.Collection()
			records, err := t.Metadata(ctx, collection+"?labelSelector=owner%3Dhelm")
			if ignoreForbidden(err) != nil {
				return nil, err
			}
			for _, record := range records {
				if edit.Text(record, "metadata", "labels", "name") == r.Name {
					statuses = append(statuses, releaseStatus(record))
				}
			}
		}
		return statuses, nil
	})
	_, isRecord := RecordOf(o.Ref)
	switch {
	case len(statuses) == 0:
	case isRecord && o.Dependency: // the release exists, and Helm has pruned this revision
		*out = skipped(WhyExists, "")
	case !isRecord && !slices.Contains(statuses, "deployed"):
		out.Notes = append(out.Notes, i18n.Textf("belongs to a Helm release that has no deployed revision; if that remains so, run: helm rollback %s REVISION -n %s", r.Name, r.Namespace))
	}
	return err
}
