package agent

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd"
)

// alertStateKey is the etcd key that holds the agents' unresolved alerts.
const alertStateKey = "/salvor/told"

// alertStateTimeout is short, so that an unresponsive etcd does not delay an alert.
const alertStateTimeout = 5 * time.Second

func readAlertState(cfg cluster.Config) func(context.Context) (AlertState, error) {
	return func(ctx context.Context) (t AlertState, err error) {
		err = anyMember(ctx, cfg, func(ctx context.Context, c *etcd.Client) error {
			text, found, err := c.Read(ctx, alertStateKey)
			if err != nil || !found {
				return err
			}
			return json.Unmarshal([]byte(text), &t)
		})
		return t, err
	}
}

func writeAlertState(cfg cluster.Config) func(context.Context, AlertState) error {
	return func(ctx context.Context, t AlertState) error {
		b, err := json.Marshal(t)
		if err != nil {
			return err
		}
		return anyMember(ctx, cfg, func(ctx context.Context, c *etcd.Client) error { return c.Put(ctx, alertStateKey, string(b)) })
	}
}

// anyMember calls do on one member after another, until a call succeeds.
func anyMember(ctx context.Context, cfg cluster.Config, do func(context.Context, *etcd.Client) error) error {
	ctx, cancel := context.WithTimeout(ctx, alertStateTimeout)
	defer cancel()
	failed := []error{i18n.Errorf("no etcd member responded")}
	for _, m := range cfg.Members {
		err := func() error {
			c, err := etcd.Dial(ctx, m.ClientURLs, cfg.Client)
			if err != nil {
				return err
			}
			defer c.Close()
			limit, cancel := context.WithTimeout(ctx, alertStateTimeout/2)
			defer cancel()
			return do(limit, c)
		}()
		if err == nil {
			return nil
		}
		failed = append(failed, err)
	}
	return errors.Join(failed...)
}
