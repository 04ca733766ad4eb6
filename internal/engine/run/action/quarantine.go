package action

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/repair/quarantine"
)

// KindAwaitQuarantine is the Kind of AwaitQuarantine.
const KindAwaitQuarantine Kind = "await-quarantine"

// AwaitQuarantine uses dry-run requests to check that the API server on the step's host enforces the
// policies of the given waves. With Lifted, it checks that they are no longer enforced.
type AwaitQuarantine struct {
	Waves  []quarantine.Wave `json:"waves"`
	Lifted bool              `json:"lifted,omitempty"`
}

// Kind implements Action.
func (AwaitQuarantine) Kind() Kind { return KindAwaitQuarantine }

// Risk implements Action.
func (AwaitQuarantine) Risk() Risk { return RiskNone }

// Traits implements Action.
func (AwaitQuarantine) Traits() Traits {
	return Traits{Completes: KindAwaitAPI, Optional: AlwaysOptional}
}

// Text implements Action.
func (a AwaitQuarantine) Text() i18n.Text {
	names := strings.Trim(fmt.Sprint(a.Waves), "[]")
	if a.Lifted {
		return i18n.New("action.await-lifted", "Verify that the API server no longer enforces the quarantine of %s", names)
	}
	return i18n.New("action.await-quarantine", "Verify that the API server enforces the quarantine of: %s", names)
}

func (AwaitQuarantine) done(context.Context, Env) (State, any, error) { return No, nil, nil }

func (a AwaitQuarantine) do(ctx context.Context, env Env, _ Progress) (any, error) {
	return nil, env.retryAPI(ctx, editTimeout, func(ctx context.Context, c *client.Client) error {
		for _, w := range a.Waves {
			enforced, err := c.EnforcesQuarantine(ctx, w.Name(), string(w))
			deniedByOtherPolicy := a.Lifted && refusedByPolicy(err)
			switch {
			case err != nil && !deniedByOtherPolicy:
				return err
			case enforced && a.Lifted:
				return i18n.Errorf("the policy %s is still enforced", w.Name())
			case !enforced && !a.Lifted:
				return i18n.Errorf("the policy %s is not enforced; check that the admission plugin ValidatingAdmissionPolicy is enabled", w.Name())
			}
		}
		return nil
	})
}

// KindRecordPods is the Kind of RecordPods.
const KindRecordPods Kind = "record-pods"

// RecordPods saves what the container runtime knows about pods that the restored data lacks:
// images, commands, environment, mounts and labels. That may include secrets, so the file stays on
// the host and only root can read it.
type RecordPods struct {
	// UIDs identify the pods.
	UIDs []string `json:"uids"`
	// Out is the file that is written.
	Out string `json:"out"`
}

// Kind implements Action.
func (RecordPods) Kind() Kind { return KindRecordPods }

// Risk implements Action.
func (RecordPods) Risk() Risk { return RiskNone }

// Traits implements Action.
func (RecordPods) Traits() Traits { return Traits{Optional: AlwaysOptional, Minor: true} }

// Text implements Action.
func (a RecordPods) Text() i18n.Text {
	return i18n.New("action.record-pods",
		"Record the pods that will be terminated (%d) in %s", len(a.UIDs), a.Out)
}

func (a RecordPods) done(context.Context, Env) (State, any, error) {
	recorded, err := exists(a.Out)
	return stateOf(recorded), nil, err
}

// do keeps an existing record, because its pods may have been terminated since.
func (a RecordPods) do(ctx context.Context, env Env, _ Progress) (any, error) {
	if recorded, err := exists(a.Out); recorded || err != nil {
		return nil, err
	}
	b, err := a.describe(ctx, env)
	if err = errors.Join(err, durable.MakeDir(filepath.Dir(a.Out))); err != nil {
		return nil, err
	}
	return nil, durable.WriteFile(a.Out, b, 0o600)
}

// describe asks the runtime about the pods. If that has stopped with the kubelet, it returns what their processes show.
func (a RecordPods) describe(ctx context.Context, env Env) ([]byte, error) {
	c, err := env.runtime(ctx)
	if err == nil {
		defer c.Close()
		var b []byte
		if b, err = c.Describe(ctx, a.UIDs); err == nil {
			return b, nil
		}
	}
	pods, procErr := node.PodsOfProcesses(node.PodLogDir)
	if procErr != nil {
		return nil, err
	}
	byUID := map[string][]any{}
	for _, p := range pods {
		if slices.Contains(a.UIDs, p.UID) {
			byUID[p.UID] = []any{map[string]any{"status": p}}
		}
	}
	return json.MarshalIndent(byUID, "", "  ")
}
