package objects

import (
	"context"

	"github.com/salvor-project/salvor/internal/kube/inventory"
	"github.com/salvor-project/salvor/internal/kube/inventory/ingest"
)

// Inventory returns an inventory of all objects in the source.
func (s *Source) Inventory(ctx context.Context) (*inventory.Inventory, error) {
	in := inventory.New()
	return in, s.Each(ctx, "", func(o Object) error {
		ingest.Add(in, o.Key, o.Stored)
		return nil
	})
}
