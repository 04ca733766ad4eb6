package transport_test

import (
	"context"
	"fmt"
	"os"
	"testing"

	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/host/transport/transporttest"
)

// TestMain lets the test binary act as salvor in the child processes.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 {
		switch os.Args[1] {
		case "host":
			if err := transporttest.Command().Main(context.Background(), os.Args[1:]); err != nil {
				fmt.Fprintln(os.Stderr, err)
				os.Exit(1)
			}
			os.Exit(0)
		case "coordinator":
			coordinate(os.Args[2])
		case "upgraded":
			dialAfterUpgrade(os.Args[2])
		}
	}
	os.Exit(m.Run())
}

func TestLocal(t *testing.T) {
	transporttest.Run(t, func(*testing.T) transport.Transport { return transport.Local{Run: transporttest.Command().Run} })
}

func TestChild(t *testing.T) {
	transporttest.Run(t, func(*testing.T) transport.Transport { return transport.Child{} })
}
