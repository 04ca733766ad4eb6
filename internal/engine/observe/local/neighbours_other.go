//go:build !linux

package local

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

func neighbourTable() ([]cluster.Neighbour, error) {
	return nil, i18n.Errorf("supported only on Linux")
}
