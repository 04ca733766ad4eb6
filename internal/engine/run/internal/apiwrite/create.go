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
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// CreateResult is the result of Create.
type CreateResult struct {
	Created int `json:"made"`
	// CreatedByOthers lists the objects that another client has created in the meantime.
	CreatedByOthers []string `json:"there,omitempty"`
	// ExpiredWaits has a warning for each quota or webhook that may not have applied to the restored pods.
	ExpiredWaits []i18n.Text `json:"expiredWaits,omitempty"`
}

// Create recreates all objects, in order. Objects that the API server rejects are retried after the
// others, because they may depend on them. It returns an error for those that are still rejected.
// Objects that need it (recreate.NeedsPause) stay paused until all objects exist.
func Create(ctx context.Context, c *client.Client, w worklist.Work, count func(int)) (CreateResult, error) {
	log, err := readWriteLog(w.Aside)
	if err != nil {
		return CreateResult{}, err
	}
	maker := creator{Work: w, api: recreate.NewAPI(c), log: log, resumed: log.begun}
	if err := log.begin(); err != nil {
		return CreateResult{}, err
	}
	if maker.contents, err = indexContents(w.From); err != nil {
		return CreateResult{}, errors.Join(err, log.close())
	}
	gate := &admissionGate{creator: &maker}
	left, refused := w.Objects, []error(nil)
	for try := range maxAttempts {
		if try > 0 {
			if err := wait.Sleep(ctx, time.Duration(try)*500*time.Millisecond); err != nil {
				return maker.result, errors.Join(err, log.close())
			}
		}
		left, refused, err = maker.pass(ctx, gate, left, count)
		// Webhook denials are unlikely to pass later, so they get fewer attempts.
		onlyDenied := try >= 2 && maker.deniedCount == len(left)
		if err != nil || len(left) == 0 || onlyDenied {
			break
		}
	}
	if err := errors.Join(err, log.close()); err != nil {
		return maker.result, err
	}
	paused, err := maker.pausedItems()
	if len(refused) > 0 {
		return maker.result, i18n.Errorf("%d of %d {object|objects} could not be created: %w", len(left), len(w.Objects), maker.explain(ctx, refused, paused))
	}
	if err == nil && !w.KeepPaused {
		err = maker.unpauseAll(ctx, paused)
	}
	if err != nil {
		return maker.result, err
	}
	return maker.result, os.RemoveAll(w.From)
}

// explain returns the first rejections, followed by their possible causes and their consequences.
func (m *creator) explain(ctx context.Context, refused []error, paused []worklist.Item) error {
	refused = refused[:min(len(refused), 10)]
	if advice := m.api.WebhookAdvice(ctx, errors.Join(refused...).Error()); !advice.IsZero() {
		refused = append(refused, i18n.Errorf("%s", advice))
	}
	for _, warning := range m.result.ExpiredWaits {
		refused = append(refused, i18n.Errorf("%s", warning))
	}
	if len(paused) > 0 {
		refused = append(refused, i18n.Errorf("%d {object stays|objects stay} paused until the restore is complete, such as %s", len(paused), paused[0].Ref))
	}
	return errors.Join(refused...)
}

const maxAttempts = 5

type creator struct {
	worklist.Work
	api      *recreate.API
	log      *writeLog
	contents contents
	// resumed is true if an earlier run may have written objects.
	resumed bool
	// mu guards result.
	mu     sync.Mutex
	result CreateResult
	// refused is the set of objects that the current pass could not create.
	refused map[worklist.Need]bool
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
func (m *creator) pass(ctx context.Context, gate *admissionGate, all []worklist.Item, count func(int)) (left []worklist.Item, refused []error, err error) {
	m.refused, m.deniedCount = map[worklist.Need]bool{}, 0
	rest := all
	for _, batch := range recreate.ByKind(all) {
		rest = rest[len(batch):]
		if err := gate.before(ctx, batch, rest); err != nil {
			return left, refused, err
		}
		results := make([]error, len(batch))
		attempt := func(k int, inOrder bool) error {
			results[k] = m.tally(batch[k], m.createOne(ctx, batch[k], inOrder), count)
			if err := results[k]; err != nil && !errors.Is(err, errOutOfOrder) && !errors.As(err, new(*client.StatusError)) {
				return i18n.Errorf("create %s: %w", batch[k].Ref, err)
			}
			return nil
		}
		if err := recreate.InParallel(ctx, len(batch), func(k int) error { return attempt(k, false) }); err != nil {
			return left, refused, err
		}
		for k, i := range batch {
			if errors.Is(results[k], errOutOfOrder) {
				if err := attempt(k, true); err != nil {
					return left, refused, err
				}
			}
			if results[k] != nil {
				left, refused = append(left, i), append(refused, m.refuse(i, results[k]))
			}
		}
	}
	return left, refused, nil
}

// These results of createOne are not failures.
var (
	errOutOfOrder      = i18n.Errorf("its owner must be created first")
	errCreatedByOthers = i18n.Errorf("another client has created it")
)

// tally counts an object that is done. Otherwise it returns err, the result of createOne.
func (m *creator) tally(i worklist.Item, err error, count func(int)) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case errors.Is(err, errCreatedByOthers):
		m.result.CreatedByOthers = append(m.result.CreatedByOthers, i.String())
	case err != nil:
		return err
	default:
		m.result.Created++
	}
	count(m.result.Created + len(m.result.CreatedByOthers))
	return nil
}

// refuse records a rejected object, and returns the error to show for it.
func (m *creator) refuse(i worklist.Item, err error) error {
	m.refused[i.ID()] = !client.HasStatus(err, statusIncomplete)
	if client.HasStatus(err, http.StatusBadRequest) {
		m.deniedCount++
	}
	reason := i18n.ErrorText(err)
	if status := new(client.StatusError); !errors.As(err, new(*rejection)) && errors.As(err, &status) {
		reason = i18n.Verbatim(status.Message)
	}
	return i18n.Errorf("%s: %s", i.Ref, reason)
}

// createOne writes one object. It creates a new object without reading it first, because the API
// server reports a conflict if it exists. inOrder is false while others of its kind are being written.
func (m *creator) createOne(ctx context.Context, i worklist.Item, inOrder bool) error {
	if m.log.has(i.Ref) {
		return nil
	}
	if i.Change.IsEdit() {
		return m.editOne(ctx, i)
	}
	o, err := m.load(ctx, i, inOrder)
	if err != nil {
		return err
	}
	if i.Change == worklist.Created {
		if err := m.write(ctx, o, nil, false); !client.HasStatus(err, http.StatusConflict) {
			return err
		}
	}
	volume, isBoundClaim := worklist.VolumeOf(i.Ref, o.body)
	live, found, err := m.api.Live(ctx, i.Ref)
	switch {
	case err != nil:
		return err
	case found && recreate.Terminating(live):
		return rejectf(http.StatusConflict, "an object with this name is still being deleted")
	case found && m.wrote(live): // an earlier attempt was interrupted before it recorded the object
		if err := m.complete(ctx, o, live); err != nil {
			return err
		}
		return m.adopt(i, live)
	case i.Change == worklist.Kept:
		return m.keepVolume(ctx, i, live, found)
	case found && m.mayBeUnfinished(o, live):
		return rejectf(statusIncomplete, "it exists without its former status, and the API server has not recorded whether Salvor created it: check the object and set its status yourself")
	case found && isBoundClaim && !hasVolume(live, o.body):
		return rejectf(http.StatusConflict, "another client has created it without its volume %s: run salvor undelete again with --rebind", volume.Name)
	case found && i.Change == worklist.Created:
		return errCreatedByOthers
	}
	return m.write(ctx, o, live, found)
}

func (m *creator) wrote(live map[string]any) bool {
	return recreate.Wrote(live, m.Manager) || m.log.isUnfinished(live)
}

// staged is an object with the content to send, and the field managers to set afterwards.
type staged struct {
	worklist.Item
	body     map[string]any
	managers []any
}

// load returns the object to send, with owner references that point to the current owners.
func (m *creator) load(ctx context.Context, i worklist.Item, inOrder bool) (staged, error) {
	o := staged{Item: i}
	if i.Change == worklist.Kept {
		return o, nil
	}
	var err error
	if o.body, err = m.content(i); err != nil {
		return o, err
	}
	for _, n := range recreate.Awaited(recreate.Object{Ref: i.Ref, Body: o.body}) {
		if n.Kind == i.Kind && !inOrder {
			return o, errOutOfOrder
		}
		if m.refused[n] {
			return o, rejectf(http.StatusFailedDependency, "it depends on %s %s", n.Kind, n.Name)
		}
	}
	o.managers = recreate.TakeManagers(o.body)
	_, err = recreate.Link(o.body, i.Namespace, func(w worklist.Ref) (string, bool, error) { return m.api.UID(ctx, w) })
	return o, err
}

func (m *creator) content(i worklist.Item) (map[string]any, error) {
	content, err := m.contents.read(i.SHA256)
	if content == nil {
		return nil, cmp.Or(err, i18n.Errorf("its content is missing from %s, where it was copied for this case", m.From))
	}
	return decode(content)
}

// post creates an object. A Service gets a new address or port if another one has taken it since.
func (m *creator) post(ctx context.Context, i worklist.Item, body map[string]any) (map[string]any, error) {
	for {
		after, _, err := m.api.Create(ctx, i.Collection(), body, client.WriteOptions{Manager: m.Manager})
		if len(recreate.DropAllocated(body, err)) == 0 {
			return after, err
		}
	}
}

// write creates an object, or saves the live one and changes it. It then records the write.
func (m *creator) write(ctx context.Context, o staged, live map[string]any, found bool) (err error) {
	i := o.Item
	var mergedInto map[string]any
	if i.Change == worklist.Merged {
		mergedInto = live
	}
	body := recreate.PauseUntilRestored(recreate.Object{Ref: i.Ref, Body: o.body}, mergedInto)
	if err := m.checkConsequences(ctx, i, live, body); err != nil {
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
	case i.Change == worklist.Merged:
		after, _, err = m.api.Merge(ctx, i.Path(), body, options)
	case found:
		after, _, err = m.api.Replace(ctx, i.Path(), recreate.ForReplace(i.Ref, body, live), options)
	default:
		after, err = m.post(ctx, i, body)
	}
	if err != nil {
		return err
	}
	if err := m.complete(ctx, o, after); err != nil {
		return cmp.Or(m.log.markUnfinished(after), err)
	}
	return m.record(i, after)
}

func (m *creator) record(i worklist.Item, written map[string]any) error {
	fingerprint, err := recreate.Fingerprint(i.Ref, written)
	if err != nil {
		return err
	}
	return m.recordAs(i, written, fingerprint)
}

// adopt records an object that an interrupted attempt wrote but did not record.
func (m *creator) adopt(i worklist.Item, live map[string]any) error {
	if recreate.Overwritten(live, m.Manager) {
		return m.recordAs(i, live, "")
	}
	return m.record(i, live)
}

// recordAs adds a write to the log. fingerprint is "" if another client has changed the object since.
func (m *creator) recordAs(i worklist.Item, written map[string]any, fingerprint string) error {
	uid, _ := recreate.Identity(written)
	_, wasSaved, err := m.log.loadSaved(i)
	if err != nil {
		return err
	}
	return m.log.add(Record{Item: i, UID: uid, Fingerprint: fingerprint, Replaced: wasSaved && i.SHA256 != ""})
}

// keepVolume retains a volume for its PVC. This is never undone, because the volume would be deleted.
func (m *creator) keepVolume(ctx context.Context, i worklist.Item, live map[string]any, found bool) error {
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
