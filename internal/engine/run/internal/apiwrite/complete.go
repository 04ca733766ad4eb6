package apiwrite

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"reflect"
	"time"

	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// statusIncomplete is the code of a rejection after which the object exists, so its dependents can follow.
const statusIncomplete = http.StatusPartialContent

// complete restores what a create request cannot set. It is idempotent.
func (m *creator) complete(ctx context.Context, o staged, live map[string]any) error {
	err := cmp.Or(m.restoreStatus(ctx, o, live), m.restoreManagers(ctx, o, live))
	if status := new(client.StatusError); errors.As(err, &status) {
		return rejectf(statusIncomplete, "it exists, but its status or field managers were rejected: %s", status.Message)
	}
	if err == nil && o.IsDefinition() {
		return m.awaitEstablished(ctx, o.Item)
	}
	return err
}

func (m *creator) patch(ctx context.Context, path string, fields edit.Object) error {
	_, err := m.api.Do(ctx, http.MethodPatch, path+"?fieldManager="+url.QueryEscape(m.Manager), fields, nil)
	return err
}

// needsStatus reports whether a new object has a status to restore that the live one lacks.
func (o staged) needsStatus(live map[string]any) bool {
	status := o.body["status"]
	return status != nil && o.Change == worklist.Created && !reflect.DeepEqual(status, live["status"])
}

// mayBeUnfinished reports whether an earlier run may have been killed between creating an object and
// markUnfinished. Without field managers it could also be another client's, so it is not changed.
func (m *creator) mayBeUnfinished(o staged, live map[string]any) bool {
	return m.resumed && o.needsStatus(live) && len(edit.List(live, "metadata", "managedFields")) == 0
}

// restoreStatus writes the status subresource of a new custom resource, unless its operator was faster.
func (m *creator) restoreStatus(ctx context.Context, o staged, live map[string]any) error {
	if !o.needsStatus(live) {
		return nil
	}
	for try := 1; live != nil && edit.Get(live, "metadata", "managedFields", "subresource=status") == nil; try++ {
		_, version := recreate.Identity(live)
		err := m.patch(ctx, o.Path()+"/status", edit.Object{"metadata": edit.Object{"resourceVersion": version}, "status": o.body["status"]})
		if client.HasStatus(err, http.StatusNotFound) {
			return nil // the kind has no such subresource, so the status was created with the object
		}
		if !client.HasStatus(err, http.StatusConflict) || try == maxConflicts {
			return err
		}
		if live, _, err = m.api.Live(ctx, o.Ref); err != nil {
			return err
		}
	}
	return nil
}

// restoreManagers returns an object's fields to their former managers. The case remains a manager,
// because that identifies its writes, but of a field that does not exist.
func (m *creator) restoreManagers(ctx context.Context, o staged, live map[string]any) error {
	if len(o.managers) == 0 || o.Change == worklist.Merged || recreate.Overwritten(live, m.Manager) {
		return nil
	}
	own := edit.Object{"manager": m.Manager, "operation": "Update", "apiVersion": o.APIVersion(), "fieldsType": "FieldsV1",
		"time":     edit.Get(live, "metadata", "managedFields", "manager="+m.Manager, "time"),
		"fieldsV1": json.RawMessage(`{"f:metadata": {"f:annotations": {"f:salvor/restored": {}}}}`)}
	uid, _ := recreate.Identity(live)
	return m.patch(ctx, o.Path(), edit.Object{"metadata": edit.Object{"uid": uid, "managedFields": append(o.managers, own)}})
}

const crdTimeout = 30 * time.Second

// awaitEstablished waits until objects of a new CRD can be created.
func (m *creator) awaitEstablished(ctx context.Context, i worklist.Item) error {
	for range wait.UpTo(ctx, crdTimeout, 100*time.Millisecond) {
		live, there, err := m.api.Live(ctx, i.Ref)
		if err != nil {
			return err
		}
		if there && recreate.Established(live) {
			m.api.Invalidate()
			return nil
		}
	}
	return cmp.Or[error](ctx.Err(), rejectf(http.StatusConflict, "the CRD is not established after %s", crdTimeout))
}
