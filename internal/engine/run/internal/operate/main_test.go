package operate

import (
	"os"
	"testing"

	"github.com/salvor-project/salvor/internal/host/node/nodetest"
)

func TestMain(m *testing.M) {
	nodetest.Main()
	os.Exit(m.Run())
}
