package action

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/repair/quarantine"
)

// KindAwaitQuarantine names AwaitQuarantine.
const KindAwaitQuarantine Kind = "await-quarantine"

// AwaitQuarantine proves by dry runs that the API server of the step's host enforces the
// policies of some waves, or, once they are lifted, that it does no longer.
type AwaitQuarantine struct {
	Waves  []quarantine.Wave `json:"waves"`
	Lifted bool              `json:"lifted,omitempty"`
}

// Kind implements Action.
func (AwaitQuarantine) Kind() Kind { return KindAwaitQuarantine }

// Risk implements Action.
func (AwaitQuarantine) Risk() Risk { return RiskNone }

// Traits implements Action.
func (AwaitQuarantine) Traits() Traits { return Traits{Completes: KindAwaitAPI, Spare: Dispensable} }

// Text implements Action.
func (a AwaitQuarantine) Text() i18n.Text {
	names := strings.Trim(fmt.Sprint(a.Waves), "[]")
	if a.Lifted {
		return i18n.New("action.await-lifted", names)
	}
	return i18n.New("action.await-quarantine", names)
}

func (AwaitQuarantine) done(context.Context, Env) (State, any, error) { return No, nil, nil }

func (a AwaitQuarantine) do(ctx context.Context, env Env, _ Progress) (any, error) {
	return nil, env.askAPI(ctx, editLimit, func(ctx context.Context, c *kube.Client) error {
		for _, w := range a.Waves {
			switch is, err := quarantine.Enforced(ctx, c, w); {
			case err != nil && !(a.Lifted && refusedByPolicy(err)):
				return err
			case is && a.Lifted:
				return i18n.Errorf("the policy %s is still enforced", w.Name())
			case !is && !a.Lifted:
				return i18n.Errorf("the policy %s is not enforced: is the admission plugin ValidatingAdmissionPolicy switched off?", w.Name())
			}
		}
		return nil
	})
}

// KindRecordPods names RecordPods.
const KindRecordPods Kind = "record-pods"

// RecordPods writes down all that the container runtime knows of pods which the restored
// data lacks: images, commands, environment, mounts, labels. That may hold secrets, so it
// stays on the machine, for root alone.
type RecordPods struct {
	// UIDs name the pods.
	UIDs []string `json:"uids"`
	// Out is the file that is written.
	Out string `json:"out"`
}

// Kind implements Action.
func (RecordPods) Kind() Kind { return KindRecordPods }

// Risk implements Action.
func (RecordPods) Risk() Risk { return RiskNone }

// Traits implements Action.
func (RecordPods) Traits() Traits { return Traits{Spare: Dispensable, Minor: true} }

// Text implements Action.
func (a RecordPods) Text() i18n.Text { return i18n.New("action.record-pods", len(a.UIDs), a.Out) }

func (a RecordPods) done(context.Context, Env) (State, any, error) {
	is, err := exists(a.Out)
	return stateOf(is), nil, err
}

// do keeps a record that is there: its pods may have been ended since.
func (a RecordPods) do(ctx context.Context, env Env, _ Progress) (any, error) {
	if is, err := exists(a.Out); is || err != nil {
		return nil, err
	}
	c, err := env.runtime(ctx)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	b, err := c.Describe(ctx, a.UIDs)
	if err = errors.Join(err, durable.MakeDir(filepath.Dir(a.Out))); err != nil {
		return nil, err
	}
	return nil, durable.WriteFile(a.Out, b, 0o600)
}
