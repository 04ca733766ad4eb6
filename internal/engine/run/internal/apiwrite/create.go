// Package apiwrite recreates deleted objects through this host's API server, and undoes that. The
// API server records which field manager wrote each object, so both can be interrupted at any
// point. Objects that other clients have created or changed since are not touched.
package apiwrite

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"os"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/repair/recreate"
)

// CreateResult is the result of Create.
type CreateResult struct {
	Created int `json:"made"`
	// CreatedByOthers lists the objects that another client has created in the meantime.
	CreatedByOthers []string `json:"there,omitempty"`
}

// Create recreates all objects, in order. Objects that the API server rejects are retried after the
// others, because they may depend on them. It returns an error for those that are still rejected.
func Create(ctx context.Context, c *client.Client, w recreate.Work, count func(int)) (CreateResult, error) {
	log, err := readWriteLog(w.Aside)
	if err == nil {
		err = log.begin()
	}
	if err != nil {
		return CreateResult{}, err
	}
	maker := creator{Work: w, api: recreate.NewAPI(c), log: log}
	if maker.contents, err = readContents(w.From); err != nil {
		return CreateResult{}, errors.Join(err, log.close())
	}
	left, refused := w.Objects, []error(nil)
	for try := range maxAttempts {
		if try > 0 {
			if err := wait.Sleep(ctx, time.Duration(try)*500*time.Millisecond); err != nil {
				return maker.result, errors.Join(err, log.close())
			}
		}
		left, refused, err = maker.pass(ctx, left, func() { count(maker.result.Created + len(maker.result.CreatedByOthers)) })
		// Webhook denials are unlikely to pass later, so they get fewer attempts.
		onlyDenied := try >= 2 && maker.deniedCount == len(left)
		if err != nil || len(left) == 0 || onlyDenied {
			break
		}
	}
	if err := errors.Join(err, log.close()); err != nil {
		return maker.result, err
	}
	if len(refused) > 0 {
		return maker.result, i18n.Errorf("%d of %d objects could not be created: %w", len(left), len(w.Objects), errors.Join(refused[:min(len(refused), 10)]...))
	}
	return maker.result, os.RemoveAll(w.From)
}

const maxAttempts = 5

type creator struct {
	recreate.Work
	api    *recreate.API
	log    *writeLog
	result CreateResult
	// contents maps digests to object contents.
	contents map[string][]byte
	// refused is the set of objects that the current pass could not create.
	refused map[recreate.Need]bool
	// deniedCount counts those that failed as bad requests, which is how a webhook denies an object.
	deniedCount int
}

// rejection is a problem with one object that Salvor detects itself. It is handled like an API server
// response with the same status code.
type rejection struct {
	code int
	text i18n.Text
}

func rejectf(code int, format string, args ...any) error {
	return &rejection{code, i18n.Textf(format, args...)}
}

func (e *rejection) Text() i18n.Text { return e.text }
func (e *rejection) Error() string   { return e.Text().String() }
func (e *rejection) Unwrap() error   { return &client.StatusError{Code: e.code, Message: e.Error()} }

// pass tries to create each object once, and returns the rejected ones with the reasons. It stops
// at any other error, such as an API server that does not respond.
func (m *creator) pass(ctx context.Context, all []recreate.Item, progress func()) (left []recreate.Item, refused []error, err error) {
	m.refused, m.deniedCount = map[recreate.Need]bool{}, 0
	for _, i := range all {
		err := m.createOne(ctx, i)
		var status *client.StatusError
		switch {
		case err == nil:
			progress()
		case errors.As(err, &status):
			m.refused[i.ID()] = true
			if status.Code == http.StatusBadRequest {
				m.deniedCount++
			}
			reason := i18n.Verbatim(status.Message)
			var rejected *rejection
			if errors.As(err, &rejected) {
				reason = rejected.text
			}
			left, refused = append(left, i), append(refused, i18n.Errorf("%s: %s", i.Ref, reason))
		default:
			return left, refused, i18n.Errorf("create %s: %w", i.Ref, err)
		}
	}
	return left, refused, nil
}

// createOne writes one object. It creates a new object without reading it first, because the API
// server reports a conflict if it exists.
func (m *creator) createOne(ctx context.Context, i recreate.Item) error {
	if _, done := m.log.records[i.Ref]; done {
		m.result.Created++
		return nil
	}
	if i.Change == recreate.Created {
		if err := m.write(ctx, i, nil, false); !client.HasStatus(err, http.StatusConflict) {
			return err
		}
	}
	live, found, err := m.api.Live(ctx, i.Ref)
	switch {
	case err != nil:
		return err
	case found && recreate.Terminating(live):
		return rejectf(http.StatusConflict, "an object with this name is still being deleted")
	case found && recreate.Wrote(live, m.Manager): // an earlier attempt was interrupted before it recorded the object
		return m.adopt(i, live)
	case i.Change == recreate.Kept:
		return m.keepVolume(ctx, i, live, found)
	case found && i.Change == recreate.Created:
		m.result.CreatedByOthers = append(m.result.CreatedByOthers, i.String())
		return nil
	}
	return m.write(ctx, i, live, found)
}

// body returns the object to send, with owner references that point to the current owners.
func (m *creator) body(ctx context.Context, i recreate.Item) (map[string]any, error) {
	content, has := m.contents[i.SHA256]
	if !has {
		return nil, i18n.Errorf("its content is missing from %s, where it was copied for this case", m.From)
	}
	body, err := decode(content)
	if err != nil {
		return nil, err
	}
	for _, n := range recreate.Awaited(recreate.Object{Ref: i.Ref, Body: body}) {
		if m.refused[n] {
			return nil, rejectf(http.StatusFailedDependency, "it depends on %s %s", n.Kind, n.Name)
		}
	}
	_, err = recreate.Link(body, i.Namespace, func(w recreate.Ref) (string, bool, error) { return m.api.UID(ctx, w) })
	return body, err
}

// write creates an object, or saves the live one and changes it. It then records the write.
func (m *creator) write(ctx context.Context, i recreate.Item, live map[string]any, found bool) error {
	body, err := m.body(ctx, i)
	if err != nil {
		return err
	}
	if found {
		if err := m.log.save(i, live); err != nil {
			return err
		}
	}
	var after map[string]any
	options := client.WriteOptions{Manager: m.Manager}
	switch {
	case i.Change == recreate.Merged:
		after, _, err = m.api.Merge(ctx, i.Path(), body, options)
	case found:
		after, _, err = m.api.Replace(ctx, i.Path(), recreate.ForReplace(i.Ref, body, live), options)
	default:
		after, _, err = m.api.Create(ctx, i.Collection(), body, options)
		for range maxAttempts { // give up addresses and ports that another Service has taken since
			if len(recreate.DropAllocated(body, err)) == 0 {
				break
			}
			after, _, err = m.api.Create(ctx, i.Collection(), body, options)
		}
	}
	if err != nil {
		return err
	}
	if i.Kind == "CustomResourceDefinition" {
		if err := m.awaitEstablished(ctx, i); err != nil {
			return err
		}
	}
	return m.record(i, after)
}

func (m *creator) record(i recreate.Item, written map[string]any) error {
	fingerprint, err := recreate.Fingerprint(i.Ref, written)
	if err != nil {
		return err
	}
	return m.recordAs(i, written, fingerprint)
}

// adopt records an object that an interrupted attempt wrote but did not record.
func (m *creator) adopt(i recreate.Item, live map[string]any) error {
	if recreate.Overwritten(live, m.Manager) {
		return m.recordAs(i, live, "")
	}
	return m.record(i, live)
}

// recordAs adds a write to the log. fingerprint is "" if another client has changed the object since.
func (m *creator) recordAs(i recreate.Item, written map[string]any, fingerprint string) error {
	uid, _ := recreate.Identity(written)
	_, wasSaved, err := m.log.loadSaved(i)
	if err != nil {
		return err
	}
	m.result.Created++
	return m.log.add(Record{Item: i, UID: uid, Fingerprint: fingerprint, Replaced: wasSaved && i.SHA256 != ""})
}

// keepVolume retains a volume for its PVC. This is never undone, because the volume would be deleted.
func (m *creator) keepVolume(ctx context.Context, i recreate.Item, live map[string]any, found bool) error {
	if !found {
		return rejectf(http.StatusNotFound, "the volume has been deleted since the plan was made")
	}
	recreate.KeepVolume(live)
	after, _, err := m.api.Replace(ctx, i.Path(), live, client.WriteOptions{Manager: m.Manager})
	if err != nil {
		return err
	}
	return m.record(i, after)
}

const crdTimeout = 30 * time.Second

// awaitEstablished waits until objects of a new CRD can be created.
func (m *creator) awaitEstablished(ctx context.Context, i recreate.Item) error {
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

// AllPresent reports whether all objects exist, and those that existed before have been changed.
func AllPresent(ctx context.Context, c *client.Client, w recreate.Work) (bool, error) {
	log, err := readWriteLog(w.Aside)
	if err != nil || !log.begun {
		return false, err
	}
	api := recreate.NewAPI(c)
	for _, i := range w.Objects {
		live, there, err := api.Live(ctx, i.Ref)
		if err != nil || !there {
			return false, err
		}
		_, recorded := log.records[i.Ref]
		if i.Change != recreate.Created && !recorded && !recreate.Wrote(live, w.Manager) {
			return false, nil
		}
	}
	return true, nil
}
