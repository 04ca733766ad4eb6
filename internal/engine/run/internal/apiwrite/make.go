// Package apiwrite makes deleted objects again through this machine's API server, and takes
// them back. The API server itself keeps who made which object, so that it can be
// interrupted anywhere. It touches nothing that others have made or changed since.
package apiwrite

import (
	"context"
	"errors"
	"net/http"
	"os"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/repair/recreate"
)

// Made is what became of them.
type Made struct {
	Made int `json:"made"`
	// There are those that somebody else has made meanwhile.
	There []string `json:"there,omitempty"`
}

// Make makes all objects, in their order. What the API server refuses is tried again after
// the others, because it may wait for them; what it still refuses is the error.
func Make(ctx context.Context, c *kube.Client, w recreate.Work, count func(int)) (Made, error) {
	n, err := readNotes(w.Aside)
	if err == nil {
		err = n.begin()
	}
	if err != nil {
		return Made{}, err
	}
	m := maker{Work: w, api: recreate.Ask(c), notes: n}
	if m.contents, err = unpack(w.From); err != nil {
		return Made{}, errors.Join(err, n.close())
	}
	left, refused := w.Objects, []error(nil)
	for try := range tries {
		if try > 0 {
			if err := pause(ctx, time.Duration(try)*500*time.Millisecond); err != nil {
				return m.made, errors.Join(err, n.close())
			}
		}
		left, refused, err = m.pass(ctx, left, func() { count(m.made.Made + len(m.made.There)) })
		if err != nil || len(left) == 0 || try >= 2 && m.denied == len(left) {
			break
		}
	}
	if err := errors.Join(err, n.close()); err != nil {
		return m.made, err
	}
	if len(refused) > 0 {
		return m.made, i18n.Errorf("%d of %d objects could not be made: %w", len(left), len(w.Objects), errors.Join(refused[:min(len(refused), 10)]...))
	}
	return m.made, os.RemoveAll(w.From)
}

// tries is how often an object is tried.
const tries = 5

type maker struct {
	recreate.Work
	api   *recreate.API
	notes *notes
	made  Made
	// contents are those of the objects by their digests.
	contents map[string][]byte
	// refused are those that this pass could not make.
	refused map[recreate.Need]bool
	// denied counts those of them that were bad requests, as a webhook's "no" is: waiting
	// long does not help them.
	denied int
}

// pass makes what it can. What is refused is given back with the reasons; an API server
// that does not answer ends it.
func (m *maker) pass(ctx context.Context, all []recreate.Item, told func()) (left []recreate.Item, refused []error, err error) {
	m.refused, m.denied = map[recreate.Need]bool{}, 0
	for _, i := range all {
		err := m.one(ctx, i)
		var status *kube.StatusError
		switch {
		case err == nil:
			told()
		case errors.As(err, &status):
			if m.refused[i.ID()] = true; status.Code == http.StatusBadRequest {
				m.denied++
			}
			left, refused = append(left, i), append(refused, i18n.Errorf("%s: %s", i.Ref, status.Message))
		default:
			return left, refused, i18n.Errorf("make %s: %w", i.Ref, err)
		}
	}
	return left, refused, nil
}

// one makes an object. A new one is made without a look: whether there is one already, the
// API server says.
func (m *maker) one(ctx context.Context, i recreate.Item) error {
	if _, done := m.notes.all[i.Ref]; done {
		m.made.Made++
		return nil
	}
	if i.Change == recreate.Created {
		if err := m.write(ctx, i, nil, false); !kube.Answered(err, http.StatusConflict) {
			return err
		}
	}
	living, there, err := m.api.Living(ctx, i.Ref)
	switch {
	case err != nil:
		return err
	case there && recreate.Ending(living):
		return &kube.StatusError{Code: http.StatusConflict, Message: "one of that name is still being deleted"}
	case there && recreate.Wrote(living, m.Manager): // and was interrupted before it was noted
		return m.adopt(i, living)
	case i.Change == recreate.Kept:
		return m.keepVolume(ctx, i, living, there)
	case there && i.Change == recreate.Created:
		m.made.There = append(m.made.There, i.String())
		return nil
	}
	return m.write(ctx, i, living, there)
}

// body is what is to be sent, linked to the owners of today.
func (m *maker) body(ctx context.Context, i recreate.Item) (map[string]any, error) {
	content, has := m.contents[i.SHA256]
	if !has {
		return nil, i18n.Errorf("its content was brought to %s for this case, and is not there", m.From)
	}
	body, err := decode(content)
	if err != nil {
		return nil, err
	}
	for _, n := range recreate.Awaited(recreate.Object{Ref: i.Ref, Body: body}) {
		if m.refused[n] {
			return nil, &kube.StatusError{Code: http.StatusFailedDependency, Message: "it waits for " + n.Kind + " " + n.Name}
		}
	}
	_, err = recreate.Link(body, i.Namespace, func(w recreate.Owned) (string, bool, error) { return m.api.UID(ctx, w) })
	return body, err
}

// write makes an object, or changes the living one, which is kept first, and notes that.
func (m *maker) write(ctx context.Context, i recreate.Item, living map[string]any, there bool) error {
	body, err := m.body(ctx, i)
	if err != nil {
		return err
	}
	if there {
		if err := m.notes.keep(i, living); err != nil {
			return err
		}
	}
	var after map[string]any
	switch w := (kube.Written{Manager: m.Manager}); {
	case i.Change == recreate.Merged:
		after, _, err = m.api.Merge(ctx, i.Path(), body, w)
	case there:
		after, _, err = m.api.Replace(ctx, i.Path(), recreate.Onto(i.Ref, body, living), w)
	default:
		after, _, err = m.api.Create(ctx, i.Collection(), body, w)
		for range tries { // somebody came first since the plan was made
			if len(recreate.Yield(body, err)) == 0 {
				break
			}
			after, _, err = m.api.Create(ctx, i.Collection(), body, w)
		}
	}
	if err != nil {
		return err
	}
	if i.Kind == "CustomResourceDefinition" {
		if err := m.established(ctx, i); err != nil {
			return err
		}
	}
	return m.note(i, after)
}

func (m *maker) note(i recreate.Item, made map[string]any) error {
	mark, err := recreate.Mark(i.Ref, made)
	if err != nil {
		return err
	}
	return m.noteAs(i, made, mark)
}

// adopt notes an object that was made, but not noted, before an interruption.
func (m *maker) adopt(i recreate.Item, living map[string]any) error {
	if recreate.Overwritten(living, m.Manager) {
		return m.noteAs(i, living, "")
	}
	return m.note(i, living)
}

func (m *maker) noteAs(i recreate.Item, made map[string]any, mark string) error {
	uid, _ := recreate.Identity(made)
	_, before, err := m.notes.kept(i)
	if err != nil {
		return err
	}
	m.made.Made++
	return m.notes.add(Note{Item: i, UID: uid, Mark: mark, Before: before && i.SHA256 != ""})
}

// keepVolume lets a volume wait for its claim. That is never taken back: the volume would
// be deleted.
func (m *maker) keepVolume(ctx context.Context, i recreate.Item, living map[string]any, there bool) error {
	if !there {
		return &kube.StatusError{Code: http.StatusNotFound, Message: "the volume is gone since the plan was made"}
	}
	recreate.Keep(living)
	after, _, err := m.api.Replace(ctx, i.Path(), living, kube.Written{Manager: m.Manager})
	if err != nil {
		return err
	}
	return m.note(i, after)
}

// definitionLimit is how long a definition may take until its kind is served.
const definitionLimit = 30 * time.Second

// established waits until objects of a new definition can be made.
func (m *maker) established(ctx context.Context, i recreate.Item) error {
	for end := time.Now().Add(definitionLimit); ; {
		living, there, err := m.api.Living(ctx, i.Ref)
		if err != nil {
			return err
		}
		if there && recreate.Established(living) {
			m.api.Forget()
			return nil
		}
		if time.Now().After(end) {
			return &kube.StatusError{Code: http.StatusConflict, Message: "its kind is not served after " + definitionLimit.String()}
		}
		if err := pause(ctx, 100*time.Millisecond); err != nil {
			return err
		}
	}
}

func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

// There tells whether all objects are there, and those that were there before are changed.
func There(ctx context.Context, c *kube.Client, w recreate.Work) (bool, error) {
	n, err := readNotes(w.Aside)
	if err != nil || !n.begun {
		return false, err
	}
	api := recreate.Ask(c)
	for _, i := range w.Objects {
		living, there, err := api.Living(ctx, i.Ref)
		if err != nil || !there {
			return false, err
		}
		if _, noted := n.all[i.Ref]; i.Change != recreate.Created && !noted && !recreate.Wrote(living, w.Manager) {
			return false, nil
		}
	}
	return true, nil
}
